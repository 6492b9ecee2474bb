#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ./dev bench scale: many small objects, compared with MinIO, Garage and release a0fa220; see scale.py.
# BALLAST_BIN and BALLAST_PREVIOUS_BIN name directories of programs to use instead of building them.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib.sh
. scripts/test.sh
. scripts/upgrade.sh

unpack wrk wrk libluajit-5.1-2
install_from_conda minio minio minio-server minio-client >&2
install_from_conda garage garage garage >&2
[ -n "${BALLAST_BIN:-}" ] || build release ballast ballastd chunkserver master s3gateway shardctl >&2
[ -n "${BALLAST_PREVIOUS_BIN:-}" ] || build_release a0fa220 ballast ballastd >&2
exec /usr/bin/python3 -B bench/scale.py "$@"
