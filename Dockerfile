# The image of a server: the program with its web client, the libraries that it loads, CA certificates, and nothing else.
# `make image` builds it; docs/operate/install.md shows how to run it.

FROM docker.io/library/rust:1.100-bookworm AS sources
# Otherwise rust-toolchain.toml would install rustfmt and Clippy, too.
ENV RUSTUP_TOOLCHAIN=1.100.1
WORKDIR /src
COPY . .

FROM sources AS wasm
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/src/target scripts/wasm

FROM docker.io/library/node:26-bookworm-slim AS web
WORKDIR /src
COPY client-web/package.json client-web/package-lock.json ./
RUN npm ci --no-audit --no-fund
COPY client-web ./
COPY --from=wasm /src/client-web/sdk/encryption.wasm sdk/
RUN npm run build

FROM sources AS build
COPY --from=web /src/dist client-web/dist
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/src/target \
    cargo build --release --locked && scripts/strip target/release/rookery /program
RUN scripts/image-root /program/rookery /image && install -d -m 775 /volumes/data

# The program's symbols, with which `rookery admin profile` names functions.
FROM scratch AS symbols
COPY --from=build /program/rookery.debug /

FROM scratch
COPY --from=build /image /
# The folder /data: Docker gives its owner and permissions to a new volume. Other users of its group may write to it.
COPY --from=build --chown=10001:10001 /volumes /
ENV PATH=/usr/bin ROOKERY__STORE__FOLDER=/data
USER 10001:10001
WORKDIR /data
VOLUME /data
EXPOSE 8080
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["rookery", "health"]
ENTRYPOINT ["rookery"]
CMD ["serve"]

ARG VERSION=unknown
ARG REVISION=unknown
LABEL org.opencontainers.image.title="Rookery" \
    org.opencontainers.image.description="A chat server with its web client" \
    org.opencontainers.image.licenses="Apache-2.0" \
    org.opencontainers.image.version="$VERSION" \
    org.opencontainers.image.revision="$REVISION"
