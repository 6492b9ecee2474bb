#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ./dev bench peers: beside MooseFS and etcd; see peers.py. What is not installed of theirs is unpacked below
# build/deps: installing would start services.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib.sh

etcd=$(command -v etcd) || { unpack etcd etcd-server && etcd=build/deps/etcd/usr/bin/etcd; }
unpack moosefs moosefs-master moosefs-chunkserver libmfsio1
build release shardctl master chunkserver ballast meta_bench objects_bench heal_bench >&2
exec python3 bench/peers.py --etcd "$etcd" --moosefs build/deps/moosefs "$@"
