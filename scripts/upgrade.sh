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

# BALLAST_PREVIOUS_BIN names a directory with the programs of release 1.1, to use instead of building them.
run_rolling_upgrade() {
  local test
  install_node_package_modules
  [ -n "${BALLAST_PREVIOUS_BIN:-}" ] ||
    build_release b38ab038 ballast ballastd chunkserver gateway master s3gateway shardctl
  for test in released_clients released_packages rolling_upgrade joined_upgrade; do
    watched "$test" 600 "$PYTHON" -B "tests/e2e/upgrade/$test.py"
  done
}
