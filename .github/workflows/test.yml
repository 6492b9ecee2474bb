# SPDX-License-Identifier: Apache-2.0
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        debian: ["12", "13"]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:${{ matrix.debian }}
      # Tests make mount and network namespaces, and leave processes for init to reap.
      options: --privileged --init
    env:
      CCACHE_DIR: /var/cache/ccache
    steps:
      - name: Install git, without which the checkout has no repository
        run: |
          apt-get update -q
          apt-get install -y -q --no-install-recommends ca-certificates git
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/cache@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-debian${{ matrix.debian }}-${{ github.sha }}
          restore-keys: ccache-debian${{ matrix.debian }}-
      - uses: mamba-org/setup-micromamba@v2 # for GCC, CMake and Node
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run
