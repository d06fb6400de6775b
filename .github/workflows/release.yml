# Publishes nothing until the tests and all builds have passed.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v4
      - run: scripts/release-notes "$GITHUB_REF_NAME"

  test:
    needs: version
    uses: ./.github/workflows/test.yml

  packages:
    needs: version
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    # A program that was built on Debian 12 also runs on older distributions.
    container: docker.io/library/rust:1.95-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup toolchain install
      - run: make dist
      - name: Install the package and run its program
        run: |
          apt-get install --yes ./target/dist/*.deb
          rookery version
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.runner }}
          path: target/dist/rookery*
          if-no-files-found: error

  image:
    needs: version
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: make image
      - name: Run the image, and save it with its symbols
        run: |
          version=${GITHUB_REF_NAME#v}
          docker run --rm "rookery:$version" version
          mkdir target/saved
          docker save --output "target/saved/$(dpkg --print-architecture).tar" "rookery:$version"
          gzip --stdout target/image/rookery.debug >"target/saved/rookery-$version-image-$(uname -m).debug.gz"
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ matrix.runner }}
          path: target/saved
          if-no-files-found: error

  publish:
    needs: [test, packages, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/download-artifact@v4
        with:
          path: target/dist
          merge-multiple: true
      - run: make chart REPOSITORY="ghcr.io/${GITHUB_REPOSITORY,,}"
      - name: Push the image and the chart
        env:
          TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          image=ghcr.io/${GITHUB_REPOSITORY,,}:$version
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          for architecture in amd64 arm64; do
            docker load --input "target/dist/$architecture.tar"
            docker tag "rookery:$version" "$image-$architecture"
            docker push "$image-$architecture"
          done
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"

          PATH=$(scripts/chart-tools):$PATH
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm push "target/dist/rookery-$version.tgz" "oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          scripts/release-notes "$GITHUB_REF_NAME" >target/notes.md
          cd target/dist
          sha256sum rookery* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "Rookery ${GITHUB_REF_NAME#v}" --notes-file ../notes.md \
            rookery* SHA256SUMS
