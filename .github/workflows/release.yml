# Tests, builds and publishes a tag such as v0.5.0. packaging/README.md has the steps.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  REGISTRY: ${{ vars.REGISTRY }}

defaults:
  run:
    shell: bash

jobs:
  test:
    uses: ./.github/workflows/test.yml

  long:
    uses: ./.github/workflows/long.yml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container: debian:12
    steps:
      - name: Install git, without which the checkout has no commit and no tag
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates git
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2 # for scripts/toolchain
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - run: packaging/release "${REGISTRY:?set this variable of the repository}/${GITHUB_REPOSITORY,,}" dist
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist

  publish:
    needs: [test, long, build]
    runs-on: ubuntu-24.04 # has skopeo, helm and gh
    timeout-minutes: 15
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: dist
          path: dist
      - name: Push the image and the chart
        run: |
          skopeo login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY" <<<"$GH_TOKEN"
          helm registry login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY" <<<"$GH_TOKEN"
          packaging/publish dist >install-command
      - name: Create the release with all files
        run: |
          changes="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md"
          printf 'Read the [changelog](%s) before you upgrade. On Kubernetes:\n\n    %s\n' \
            "$changes" "$(cat install-command)" >notes.md
          if gh release view "$GITHUB_REF_NAME" >/dev/null; then # made on the website, or by an earlier run
            gh release upload "$GITHUB_REF_NAME" --clobber dist/*
          else
            gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file notes.md dist/*
          fi
