#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ./dev bench erasure: large objects with erasure coding, compared with MinIO; see erasure.py.
# BALLAST_BIN names a directory of programs to use instead of building them.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib.sh
. scripts/test.sh

install_from_conda minio minio minio-server minio-client >&2
[[ " $* " != *" --plot"* ]] || install_packages <(echo python3-matplotlib) >&2
[ -n "${BALLAST_BIN:-}" ] || build release ballast ballastd chunkserver master s3gateway shardctl >&2
exec /usr/bin/python3 -B bench/erasure.py "$@"
