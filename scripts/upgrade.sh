# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The rolling upgrade test, and the programs of the release that it starts from.

# build_release COMMIT PROGRAM...: builds them from the git history into build/releases/COMMIT/build/release/bin.
build_release() {
  local commit="$1" tree="build/releases/$1"
  shift
  if [ ! -d "$tree" ]; then
    git cat-file -e "$commit^{commit}" 2>/dev/null ||
      die "commit $commit is not in this clone: run 'git fetch --unshallow', or set BALLAST_PREVIOUS_BIN"
    rm -rf "$tree.new"
    mkdir -p "$tree.new/build"
    git archive "$commit" | tar -x -C "$tree.new"
    cp -a build/deps/. "$tree.new/build/deps"
    mv "$tree.new" "$tree"
  fi
  "$tree/dev" build release "$@"
}

run_rolling_upgrade() {
  local previous="${BALLAST_PREVIOUS_BIN:-}"
  if [ -z "$previous" ]; then
    build_release a0fa220 ballast ballastd chunkserver master s3gateway shardctl
    previous=build/releases/a0fa220/build/release/bin
  fi
  BALLAST_PREVIOUS_BIN="$previous" \
    watched rolling_upgrade 300 "$PYTHON" -B tests/e2e/upgrade/rolling_upgrade.py
}
