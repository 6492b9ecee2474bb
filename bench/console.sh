#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ./dev bench console: how soon the console's pages appear for a large store; see console.py.
# BALLAST_BIN names a directory of programs to use instead of building them.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib.sh
. scripts/console.sh

install_browser >&2
unpack wrk wrk libluajit-5.1-2
[ -n "${BALLAST_BIN:-}" ] || build release ballast ballastd >&2
exec /usr/bin/python3 -B bench/console.py "$@"
