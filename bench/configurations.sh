#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ./dev bench configurations: how soon groups and clients know a new configuration; see configurations.py.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib.sh
build release shardctl master ballast configurations_bench >&2
exec python3 bench/configurations.py "$@"
