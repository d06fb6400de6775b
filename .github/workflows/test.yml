name: Tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: tests-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      # The Makefile installs its tools from Debian 12.
      image: docker.io/library/rust:1.100-bookworm
      # Chaos runs create network namespaces, killed servers have to be reaped, and Chromium needs shared memory.
      options: --privileged --init --shm-size 2g
    steps:
      - uses: actions/checkout@v7
        with:
          # The update tests build the previous release.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/languages
      - run: .ci/run test-extended
