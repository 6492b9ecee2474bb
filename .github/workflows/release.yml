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
      - run: ./dev release
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: build/dist
          if-no-files-found: error
          compression-level: 0
