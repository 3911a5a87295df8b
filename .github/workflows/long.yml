# The long tier, with one job for each shard. The nightly run takes that night's share, and a run before a
# release or on demand takes the whole week's. Once a week, it runs the shard `newest` instead, which tries
# the latest release of each client.
name: long

on:
  schedule:
    - cron: "17 2 * * *"
    - cron: "17 12 * * 1"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  LANG: C.UTF-8
  PANTERA_TOOLS: /var/cache/pantera-tools
  # The job `build` fills the compiler's cache, so that the shards only link.
  CMAKE_C_COMPILER_LAUNCHER: ccache
  CCACHE_DIR: /var/cache/pantera-compiler
  CCACHE_MAXSIZE: 2G
  CCACHE_DEPEND: "1"

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container: debian:12
    outputs:
      shards: ${{ steps.list.outputs.shards }}
      night: ${{ steps.list.outputs.night }} # A job that is repeated later keeps its cases and seeds.
    steps:
      - name: Install what the checkout and the caches need
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates ccache git jq zstd
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/cache@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: compiler-${{ github.sha }}
          restore-keys: compiler-
      - uses: mamba-org/setup-micromamba@v2 # for scripts/toolchain
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - name: Compile the builds that several shards use
        run: |
          scripts/deps unit
          scripts/build-preset release panterad simulate
          scripts/build-preset debug
      - id: list
        env:
          SCHEDULE: ${{ github.event.schedule }}
        run: |
          names=$(scripts/test --list-shards)
          [ "$SCHEDULE" != "17 12 * * 1" ] || names=newest
          shards=$(jq --null-input --raw-input --compact-output '[inputs]' <<<"$names")
          printf '%s\n' "shards=$shards" "night=$(date +%F)" >>"$GITHUB_OUTPUT"

  shard:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(needs.build.outputs.shards) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: debian:12
      options: --privileged --init --shm-size 2g # as in test.yml
    env:
      SHARD: ${{ matrix.shard }}
      NIGHT: ${{ needs.build.outputs.night }}
      WEEK: ${{ !github.event.schedule && '--week' || '' }}
    steps:
      - name: Install git, without which the checkout has no history
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates ccache curl git zstd
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests/compat builds the releases
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: dtolnay/rust-toolchain@stable
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - uses: actions/cache/restore@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: compiler-${{ github.sha }}
          restore-keys: compiler-
      - name: Restore the shard's clients, earlier releases, lint results and fuzz corpora
        id: tools
        uses: actions/cache/restore@v4
        with:
          path: ${{ env.PANTERA_TOOLS }}
          key: long-${{ matrix.shard }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: long-${{ matrix.shard }}-
      - run: scripts/test long --shard "$SHARD" --night "$NIGHT" ${WEEK:+"$WEEK"}
      - name: Keep them, also after a failure. The newest clients are installed afresh each time.
        if: ${{ !cancelled() && github.event.schedule && matrix.shard != 'newest' }}
        uses: actions/cache/save@v4
        with:
          path: ${{ env.PANTERA_TOOLS }}
          key: ${{ steps.tools.outputs.cache-primary-key }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.shard }}
          path: build/test
