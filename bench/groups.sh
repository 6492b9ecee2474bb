#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ./dev bench groups: three masters beside three members of etcd; see groups.py. Where Debian's
# etcd-server is not installed it is unpacked below build/deps: installing would start a service.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib.sh
etcd=$(command -v etcd) || { unpack etcd etcd-server && etcd=build/deps/etcd/usr/bin/etcd; }
build release shardctl master chunkserver ballast meta_bench >&2
exec python3 bench/groups.py --etcd "$etcd" "$@"
