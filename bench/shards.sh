#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ./dev bench shards: a quarter of the metadata moves to a second group of masters, under load; see shards.py.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib.sh
build release shardctl master ballast shards_bench >&2
unpack redis redis-server redis-tools liblzf1 libhiredis0.14 liblua5.1-0 lua-bitop lua-cjson
exec python3 bench/shards.py --redis build/deps/redis "$@"
