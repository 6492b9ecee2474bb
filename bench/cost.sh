#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ./dev bench cost COMMIT: processor time of a put and a get, here and at an older commit; see cost.py.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib.sh

commit=$(git rev-parse --verify --quiet --short "${1:-}^{commit}") || die "usage: ./dev bench cost COMMIT [--pairs N] [--json]"
shift
old="build/commits/$commit"
if [ ! -e "$old/build/deps" ]; then
  mkdir -p "$old/build"
  git archive "$commit" | tar -x -C "$old"
  # The same load, through the client library of that time.
  cp bench/objects* "$old/bench"
  sed -i 's/\.Addresses(/.Texts(/' "$old/bench/objects_bench.cc" # which early commits lack
  echo 'ballast_binary(objects_bench SOURCES objects_ballast.cc objects_bench.cc objects_moosefs.cc
    DEPS client common_cli)' >"$old/bench/CMakeLists.txt"
  ln -s "$PWD/build/deps" "$old/build/deps" # last: says that all is there
fi
"$old/dev" build release shardctl master chunkserver ballast objects_bench >&2
build release shardctl master chunkserver ballast objects_bench heal_bench >&2
exec python3 bench/cost.py "$old" "$@"
