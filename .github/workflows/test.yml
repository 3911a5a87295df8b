# The quick and the full tier. .ci/run has all steps, so that they are the same on every machine.
name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      # Tests mount volumes and build containers, leave children of killed nodes to init, and run a browser.
      options: --privileged --init --shm-size 2g
    env:
      LANG: C.UTF-8
      PANTERA_TOOLS: /var/cache/pantera-tools
    steps:
      - name: Install git, without which the checkout has no history
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates curl git zstd
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests/compat builds the releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2 # for scripts/toolchain
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: dtolnay/rust-toolchain@stable
      - uses: actions/cache@v4
        with:
          path: ${{ env.PANTERA_TOOLS }}
          key: tools-${{ hashFiles('scripts/**', 'tests/support/**') }}
          restore-keys: tools-
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: build/test
