#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ./dev bench cluster: joining, failover and the cost of TLS; see cluster.py.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib.sh

unpack wrk wrk libluajit-5.1-2
build release ballast ballastd shardctl master chunkserver s3gateway >&2
exec /usr/bin/python3 -B bench/cluster.py "$@"
