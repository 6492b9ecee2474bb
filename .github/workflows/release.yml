# SPDX-License-Identifier: Apache-2.0
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container: debian:12
    steps:
      - name: Install git, without which the checkout has no repository
        run: |
          apt-get update -q
          apt-get upgrade -y -q  # the release bundles this container's libraries
          apt-get install -y -q --no-install-recommends ca-certificates git
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2 # for GCC, CMake and Node
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: ./dev release
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: build/dist
          if-no-files-found: error
          compression-level: 0

  # A job of its own, so that the build and its dependencies never have a token that can publish.
  publish:
    if: startsWith(github.ref, 'refs/tags/v')
    needs: release
    runs-on: ubuntu-24.04 # has skopeo and helm
    timeout-minutes: 20
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: build/dist
      - run: sha256sum --check --strict SHA256SUMS
        working-directory: build/dist
      - name: Publish the image and the chart
        env:
          TOKEN: ${{ github.token }}
          REGISTRY_AUTH_FILE: ${{ runner.temp }}/registry.json
        run: |
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$TOKEN"
          helm registry login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$TOKEN"
          packaging/publish.sh build/dist/ballast-*-oci.tar "ghcr.io/$GITHUB_REPOSITORY" "$GITHUB_REF_NAME"
