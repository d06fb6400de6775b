name: Languages
description: Installs Rust, and the versions of Node.js, Python and Go that scripts/language requires

runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    - uses: actions/setup-go@v7
      with:
        go-version: "1.27"
        cache: false
    - shell: bash
      run: |
        rustup toolchain install
        micromamba create --yes --prefix "$RUNNER_TEMP/languages" --override-channels --channel conda-forge nodejs=26 python=3.15 pip
        echo "$RUNNER_TEMP/languages/bin" >>"$GITHUB_PATH"
