-- Bots, webhooks, commands and previews of links. `content` is JSON.
CREATE TABLE document (
    kind TEXT NOT NULL,
    parent BLOB NOT NULL,
    id BLOB NOT NULL,
    content TEXT NOT NULL,
    expires_at INTEGER,
    PRIMARY KEY (kind, parent, id)
) STRICT;
CREATE INDEX document_by_expiry ON document (expires_at) WHERE expires_at IS NOT NULL;
