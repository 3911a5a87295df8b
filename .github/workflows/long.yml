# The long tier, with one job for each shard. It runs every night, and before a release is published.
# Once a week, it runs the shard `newest` instead, which tries the latest release of each client.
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

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      shards: ${{ steps.list.outputs.shards }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        env:
          IS_WEEKLY: ${{ github.event.schedule == '17 12 * * 1' }}
        run: |
          names=newest
          [ "$IS_WEEKLY" = true ] || names=$(scripts/test --list-shards)
          shards=$(jq --null-input --raw-input --compact-output '[inputs]' <<<"$names")
          echo "shards=$shards" >>"$GITHUB_OUTPUT"

  shard:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(needs.list.outputs.shards) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      options: --privileged --init --shm-size 2g # as in test.yml
    env:
      LANG: C.UTF-8
      SHARD: ${{ matrix.shard }}
    steps:
      - name: Install git, without which the checkout has no history
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates curl git
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests/compat builds the releases
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: dtolnay/rust-toolchain@stable
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: scripts/test long --shard "$SHARD"
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.shard }}
          path: build/test
