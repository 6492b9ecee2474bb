#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ./dev bench s3: beside radosgw and nginx; see s3.py. These and the load generators are Debian's, unpacked below
# build/deps: installing would start services.
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/lib.sh

# What is not installed of their libraries comes with them; other tools that they ask for do not.
libraries=$(apt-get install --simulate --no-install-recommends radosgw ceph-osd ceph-common nginx apache2-utils wrk |
  sed -nE 's/^Inst ((lib|python3-)[^ ]*) \(.*/\1/p')
# shellcheck disable=SC2086
unpack s3-peers radosgw ceph-mon ceph-osd ceph-common ceph-base nginx apache2-utils wrk $libraries
build release ballastd s3gateway objects_bench heal_bench >&2
exec python3 bench/s3.py --peers build/deps/s3-peers "$@"
