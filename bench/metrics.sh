#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ./dev bench metrics: what metrics cost, and what an idle ballastd uses; see metrics.py.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib.sh

unpack wrk wrk libluajit-5.1-2
build release ballast ballastd >&2
exec /usr/bin/python3 -B bench/metrics.py "$@"
