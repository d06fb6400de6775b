# Publishes nothing until the tests and all builds have passed. Starting it by hand is a dry run: it runs all jobs but `publish`,
# and leaves the files of the release in the artifact `release`.
name: Release

on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      version: ${{ steps.read.outputs.version }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Read the version, and check the tag and the changelog
        id: read
        run: |
          version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)
          echo "version=$version" >>"$GITHUB_OUTPUT"
          if [ "$GITHUB_EVENT_NAME" = push ]; then
            scripts/release-notes "$GITHUB_REF_NAME"
          else
            scripts/release-notes "v$version" || echo "::warning::The changelog is not ready for the release of $version."
          fi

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
    container: docker.io/library/rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/languages
      - run: make dist
      - name: Install the package and run its program
        run: |
          apt-get install --yes ./target/dist/*.deb
          rookery version
      - uses: actions/upload-artifact@v7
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
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: make image
      - name: Run the image, and save it with its symbols
        env:
          VERSION: ${{ needs.version.outputs.version }}
        run: |
          docker run --rm "rookery:$VERSION" version
          mkdir target/saved
          docker save --output "target/saved/$(dpkg --print-architecture).tar" "rookery:$VERSION"
          gzip --stdout target/image/rookery.debug >"target/saved/rookery-$VERSION-image-$(uname -m).debug.gz"
      - uses: actions/upload-artifact@v7
        with:
          name: image-${{ matrix.runner }}
          path: target/saved
          if-no-files-found: error

  assemble:
    needs: [version, packages, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      VERSION: ${{ needs.version.outputs.version }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/download-artifact@v8
        with:
          pattern: "{packages,image}-*"
          path: target/dist
          merge-multiple: true
      - run: make chart REPOSITORY="ghcr.io/${GITHUB_REPOSITORY,,}"
      - name: Check what will be pushed, and compute the checksums
        run: |
          PATH=$(scripts/chart-tools):$PATH
          cd target/dist
          helm lint --strict "rookery-$VERSION.tgz" --set host=chat.example,secrets.existing=rookery
          for architecture in amd64 arm64; do
            docker load --input "$architecture.tar"
            test "$(docker image inspect --format '{{.Architecture}}' "rookery:$VERSION")" = "$architecture"
          done
          sha256sum rookery* | tee SHA256SUMS
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: target/dist
          if-no-files-found: error

  publish:
    if: github.event_name == 'push'
    needs: [version, test, assemble]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    env:
      VERSION: ${{ needs.version.outputs.version }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: target/dist
      - name: Push the image and the chart
        env:
          TOKEN: ${{ github.token }}
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}:$VERSION
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          for architecture in amd64 arm64; do
            docker load --input "target/dist/$architecture.tar"
            docker tag "rookery:$VERSION" "$image-$architecture"
            docker push "$image-$architecture"
          done
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"

          PATH=$(scripts/chart-tools):$PATH
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm push "target/dist/rookery-$VERSION.tgz" "oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          scripts/release-notes "$GITHUB_REF_NAME" >target/notes.md
          cd target/dist
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "Rookery $VERSION" --notes-file ../notes.md \
            rookery* SHA256SUMS
