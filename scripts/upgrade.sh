# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The tests of rolling upgrades and of released clients, and the programs of the releases that they need.

# build_release COMMIT PROGRAM...: builds them from the git history into build/releases/COMMIT/build/release/bin.
build_release() {
  local commit="$1" tree="build/releases/$1"
  shift
  if [ ! -d "$tree" ]; then
    git cat-file -e "$commit^{commit}" 2>/dev/null ||
      die "commit $commit is not in this clone: run 'git fetch --unshallow'"
    rm -rf "$tree.new"
    mkdir -p "$tree.new/build"
    git archive "$commit" | tar -x -C "$tree.new"
    cp -a build/deps/. "$tree.new/build/deps"
    mv "$tree.new" "$tree"
  fi
  "$tree/dev" build release "$@"
}

released_clients() { watched released_clients 300 "$PYTHON" -B tests/e2e/upgrade/released_clients.py "$@"; }

# upgrade_from COMMIT DIRECTORY CLIENTS_CLASS UPGRADE_CLASS...: DIRECTORY has the programs of that release; if it is
# empty, they are built.
upgrade_from() {
  local commit="$1" previous="$2" clients="$3"
  shift 3
  if [ -z "$previous" ]; then
    build_release "$commit" ballast ballastd chunkserver gateway master s3gateway shardctl
    previous="$BALLAST_TOP/build/releases/$commit/build/release/bin"
  fi
  BALLAST_PREVIOUS_BIN="$previous" released_clients "$clients" "${clients/ClientsOf/CodedDataFor}"
  BALLAST_PREVIOUS_BIN="$previous" watched rolling_upgrade 300 "$PYTHON" -B tests/e2e/upgrade/rolling_upgrade.py "$@"
  [ "$commit" != b38ab038 ] || BALLAST_PREVIOUS_BIN="$previous" watched joined_upgrade 600 \
    "$PYTHON" -B tests/e2e/upgrade/joined_upgrade.py
  [ "$commit" != 66f5f9d6 ] || BALLAST_PREVIOUS_BIN="$previous" watched kms_upgrade 300 \
    "$PYTHON" -B tests/e2e/upgrade/kms_upgrade.py
  [ "$commit" != 66f5f9d6 ] || BALLAST_PREVIOUS_BIN="$previous" watched integrations_upgrade 300 \
    "$PYTHON" -B tests/e2e/upgrade/integrations_upgrade.py
  [ "$commit" != bc812f6 ] || BALLAST_PREVIOUS_BIN="$previous" watched disks_metadata 300 \
    "$PYTHON" -B tests/e2e/disks/metadata_test.py -k previous_release
}

run_rolling_upgrade() {
  install_node_package_modules
  upgrade_from a0fa220 "${BALLAST_PREVIOUS_BIN:-}" ClientsOf02Test From02Test BallastdBackTo02Test
  upgrade_from bc812f6 "${BALLAST_RELEASE_03_BIN:-}" ClientsOf03Test From03Test
  upgrade_from 66f5f9d6 "${BALLAST_RELEASE_10_BIN:-}" ClientsOf10Test From10Test
  upgrade_from b38ab038 "${BALLAST_RELEASE_11_BIN:-}" ClientsOf11Test From11Test
  released_clients ClientsOf01Test CodedDataFor01Test CppExamplesTest
  watched released_packages 600 "$PYTHON" -B tests/e2e/upgrade/released_packages.py
}
