# SPDX-License-Identifier: Apache-2.0
# ./dev test --full with a job for each stage, because a job may take at most six hours.
name: weekly

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

concurrency: weekly-${{ github.ref }}

defaults:
  run:
    shell: bash

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        run: |
          stages=$(./dev test --stages | jq --raw-input --null-input --compact-output '[inputs]')
          echo "stages=$stages" >>"$GITHUB_OUTPUT"

  stage:
    name: ${{ matrix.stage }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.list.outputs.stages) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: debian:12
      # Tests make mount and network namespaces, and leave processes for init to reap.
      # containerd cannot keep its overlays in /var/tmp if that is on an overlay itself.
      options: --privileged --init --cgroupns private --volume /var/tmp
    env:
      CCACHE_DIR: /var/cache/ccache
      STAGE: ${{ matrix.stage }}
      ENCLOSED: ${{ matrix.stage == 'kubernetes' || matrix.stage == 'systemd' }}
      BALLAST_CGROUP: /sys/fs/cgroup
    steps:
      - name: Install git, without which the checkout has no repository
        run: |
          apt-get update -q
          apt-get install -y -q --no-install-recommends ca-certificates git
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          fetch-depth: 0 # the upgrade tests build earlier releases
      - name: Delegate the container's control group, and fail before the build if the stage cannot run
        if: env.ENCLOSED == 'true'
        run: |
          apt-get install -y -q --no-install-recommends python3
          mkdir "$BALLAST_CGROUP/job"
          mapfile -t pids <"$BALLAST_CGROUP/cgroup.procs"
          for pid in "${pids[@]}"; do echo "$pid" >"$BALLAST_CGROUP/job/cgroup.procs" || true; done # it may have ended
          sed -E 's/[^ ]+/+&/g' "$BALLAST_CGROUP/cgroup.controllers" >"$BALLAST_CGROUP/cgroup.subtree_control"
          # New loop devices do not appear in a container.
          for n in {0..127}; do [ -e "/dev/loop$n" ] || mknod "/dev/loop$n" b 7 "$n"; done
          PYTHONPATH=tests/harness python3 -B -c 'import enclosure, sys; sys.exit(enclosure.unavailable())'
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Restore the compiler cache of the test workflow
        uses: actions/cache/restore@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-debian12-${{ github.sha }}
          restore-keys: ccache-debian12-
      - run: ./dev test --stage "$STAGE" </dev/null
        timeout-minutes: 345
      - name: Warn about what this runner skipped
        run: sed -e '/not named by --stage$/d' -e 's/^/::warning title=Skipped::/' build/reports/skipped.txt
      - name: Fail if a part of Kubernetes or systemd was skipped
        if: env.ENCLOSED == 'true'
        run: if grep -i "^$STAGE" build/reports/skipped.txt; then exit 1; fi
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: reports of ${{ matrix.stage }}
          path: build/reports
