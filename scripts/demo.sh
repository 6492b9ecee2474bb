# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# ./dev demo: what Ballast does, on real processes in a scratch folder. Exits 0 only if every byte
# came back.

demo_put() {
  say "storing $1 as $2"
  "$BALLAST" put "$1" "$2"
}

# Reads every object back and compares it with the file it was made from.
demo_compare() {
  local file key
  while read -r file key; do
    "$BALLAST" get --quiet "$key" "$DEMO/back"
    cmp "$file" "$DEMO/back" || die "demo: $key came back different"
    rm -f "$DEMO/back"
  done <"$DEMO/stored"
  say "all $(wc -l <"$DEMO/stored") objects came back bit for bit"
}

# Until a chunk server is dead and every chunk has all its copies again.
demo_heal() {
  local seconds=0
  until "$BALLAST" disk list | grep -q dead && "$BALLAST" fsck >/dev/null; do
    [ "$seconds" -lt 600 ] || die "demo: not healed within ten minutes"
    sleep 1
    seconds=$((seconds + 1))
  done
  "$BALLAST" status
}

# "57 62" if all five servers are alive and no two are further apart than that; else fails.
demo_span() {
  "$BALLAST" disk list --json | "$PYTHON" -c '
import json, sys
used = [s["utilization_pct"] for s in json.load(sys.stdin) if s["liveness"] == "alive"]
if len(used) < 5 or max(used) - min(used) > 12:
    sys.exit(1)
print(f"{min(used):.0f} {max(used):.0f}")'
}

# Until the empty server has its share. A round may end early where a server was slow to report or
# looked dead for a moment; the next one goes on from there.
demo_level() {
  local begin=$SECONDS span
  until span=$(demo_span); do
    [ $((SECONDS - begin)) -lt 600 ] || die "demo: the servers are not level after 10 minutes"
    "$BALLAST" rebalance run || true
    sleep 1
  done
  "$BALLAST" disk list
  say "all five are between ${span% *} and ${span#* } % full"
}

# Stores and reads objects until the file $DEMO/enough exists; fails at the first call that does.
demo_traffic() {
  local number=0
  while [ ! -e "$DEMO/enough" ]; do
    number=$((number + 1))
    head -c 200K /dev/urandom >"$DEMO/letter"
    "$BALLAST" put --quiet "$DEMO/letter" "demo/letter$((number % 8))"
    "$BALLAST" get --quiet "demo/letter$((number % 8))" "$DEMO/letter.back"
    cmp "$DEMO/letter" "$DEMO/letter.back"
    "$BALLAST" put --quiet README.md demo/small
  done
  say "$number objects went in and out meanwhile, and no call failed"
}

# The leading master dies while files go in and out, and another leads within a second. Then a second
# group of masters takes over half of the metadata.
demo_masters() {
  local traffic leader round
  demo_traffic &
  traffic=$!
  for round in 1 2; do
    sleep 2
    leader="$(cluster leader)"
    say "killing $leader, which leads (kill -9)"
    kill_process "$leader"
    sleep 2
    say "$(cluster leader) leads now; starting $leader again"
    start_process "$leader"
  done
  say "adding a second group of masters, which takes over half of the shards of the metadata"
  # shellcheck disable=SC2046  # one address a word
  "$BALLAST" group join 2 $(cluster add-group 2 --masters 3)
  touch "$DEMO/enough"
  wait "$traffic" || die "demo: a call failed while masters died or shards moved"
}

demo_end() {
  local code=$?
  stop_cluster >/dev/null 2>&1 || true
  if [ "$code" = 0 ]; then
    rm -rf "$DEMO"
  else
    say "the demo failed; logs are in $DEMO/cluster"
  fi
  exit "$code"
}

run_demo() {
  setup
  build release shardctl master chunkserver ballast
  BALLAST="$BALLAST_TOP/build/release/bin/ballast"
  DEMO="$(mktemp -d "${TMPDIR:-/tmp}/ballast-demo-XXXXXX")"
  # shellcheck disable=SC2034  # cluster.sh reads it
  CLUSTER_FOLDER="$DEMO/cluster"
  trap demo_end EXIT

  say "starting 3 shard controllers, 3 masters and 4 chunk servers of 400 MiB each in $DEMO/cluster"
  start_cluster "$DEMO/cluster" --masters 3 --servers 4 --capacity 400MiB --any-ports
  "$BALLAST" disk list

  : >"$DEMO/stored"
  head -c 100M /dev/urandom >"$DEMO/large.bin"
  local file key
  for file in README.md docs/ARCHITECTURE.md build/release/bin/master "$DEMO/large.bin"; do
    key="demo/$(basename "$file")"
    demo_put "$file" "$key"
    echo "$file $key" >>"$DEMO/stored"
  done
  say "storing 24 files of 8 MiB"
  local number
  for number in $(seq -w 24); do
    head -c 8M /dev/urandom >"$DEMO/photo$number"
    "$BALLAST" put --quiet "$DEMO/photo$number" "demo/photo$number"
    echo "$DEMO/photo$number demo/photo$number" >>"$DEMO/stored"
  done
  "$BALLAST" ls demo/ --long
  demo_compare

  say "killing a chunk server (kill -9) and reading everything without it"
  kill_process chunkserver1
  demo_compare

  say "waiting until it is dead (3 missed heartbeats) and what it held has been copied from the others"
  demo_heal
  demo_masters
  say "starting the chunk server again"
  start_process chunkserver1
  demo_compare

  say "adding an empty chunk server; the others give it its share, the coldest chunks first"
  add_server 5 >/dev/null
  demo_level
  demo_compare

  say "overwriting one object and removing another"
  demo_put docs/reference/glossary.md demo/README.md
  "$BALLAST" get demo/README.md "$DEMO/back"
  cmp docs/reference/glossary.md "$DEMO/back" || die "demo: the overwritten object came back different"
  "$BALLAST" rm demo/ARCHITECTURE.md
  "$BALLAST" status
  demo_level
  say "the demo is over: nothing was lost"
}
