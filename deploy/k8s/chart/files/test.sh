#!/bin/sh
# Sends a message through the Service at SERVER, and reads it back. A temporary key of the backend `helm-test`, from the admin port
# at ADMIN, works whatever the settings for registration and signing in are. RUN is unique to each run.
set -eu

request() { # request TOKEN METHOD URL [JSON]
    # The header goes through standard input, so that no process list shows the token.
    echo "Authorization: Bearer $1" | curl --silent --show-error --fail-with-body --max-time 30 --header @- \
        --header 'Content-Type: application/json' --request "$2" ${4:+--data "$4"} "$3"
}
admin() { request "$(cat /secrets/admin.token)" POST "$ADMIN/admin" "$1"; }
field() { echo "$created" | sed -n 's/.*"'"$1"'":"\([^"]*\)".*/\1/p'; }
fail() {
    echo "$*" >&2
    exit 1
}

# Network policies may need a moment before they apply to a new pod.
curl --silent --show-error --fail --max-time 3 --retry 10 --retry-delay 1 --retry-all-errors "$ADMIN/healthz/ready" >/dev/null

created=$(admin '{"command": "create_key", "backend": "helm-test", "scopes": ["rooms", "write", "read"]}') || true
key=$(field key)
[ -n "$key" ] || fail "can't create a key: $created"
room=$SERVER/v1/backend/rooms/$RUN

clean_up() {
    result=$?
    request "$key" DELETE "$room" || result=1
    # The admin port reports a failed command in the body of a response with status 200.
    admin '{"command": "revoke_key", "backend": "helm-test", "key": "'"$(field id)"'"}' | grep -q '"done":true' ||
        fail "can't revoke the key $(field id)"
    exit "$result"
}
trap clean_up EXIT

response=$(request "$key" PUT "$room" '{"name": "Helm test"}') || fail "can't create a room: $response"
response=$(request "$key" PUT "$room/messages/hello" '{"text": "Hello '"$RUN"'"}') || fail "can't send: $response"
response=$(request "$key" GET "$room/entries") || fail "can't read: $response"
echo "$response" | grep -q "Hello $RUN" || fail "the message is missing: $response"
echo "sent a message and read it back"
