#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The image's entry point.
#
#   ballastd [ARGUMENTS]              a whole store, in /data unless disks are named; the default
#   [minio] server ARGUMENTS          the same with MinIO's command line
#   shardctl | master | chunkserver   formats the server's folder below /data if that is not done yet,
#                                     then runs the server; all flags come from the environment, under
#                                     the names that `--help` shows (docs/reference/configuration.md)
#   anything else                     is run as it is: s3gateway, ballast ..., sh
#
# Safe to stop and repeat at any point: a folder counts as formatted only when it is whole.
#   BALLAST_JOIN=yes    a master joins its group to the cluster, once; of several the one that is
#                       started last
#   BALLAST_VOLUMES=yes every argument VOLUME/disk is on a volume that is known to be mounted, as in a pod.
#                       It is created, or replaced by VOLUME if that holds MinIO's data or a store
set -eu
# Process 1 loses the signals that it neither handles nor blocks.
trap "exit 143" TERM INT

DATA="${BALLAST_DATA:-/data}"

say() { echo "entrypoint: $*" >&2; }
die() {
  say "$*"
  exit 1
}
formatted() { [ -e "$1/identity" ]; }

# What `ballast status` says, one line of JSON; empty if nobody answers. While something has no leader
# it fails, but not without having said how things are.
ask() {
  ballast --cluster "$1" --json --quiet --timeout 3s status || true
}

# The same, as soon as it matches the pattern $2.
await() {
  tries=0
  until state=$(ask "$1") && echo "$state" | grep -q "$2"; do
    tries=$((tries + 1))
    [ "$tries" -lt 60 ] || die "no shard controller responds at $1"
    sleep 1
  done
  echo "$state"
}

# Only shard controllers that have a leader know the settings.
cluster_status() { await "$1" '"settings":'; }

cluster_id() { sed -n 's/^{"cluster_id":"\([^"]*\)".*/\1/p'; }

run_shardctl() {
  folder="$DATA/shardctl"
  node="${BALLAST_SHARDCTL_NODE_ID:-1}"
  others=$(echo "${BALLAST_SHARDCTL_VOTERS:-}" | tr ',' '\n' | sed "/^$node=/d; s/^[0-9]*=//" |
    paste -s -d , -)
  if formatted "$folder"; then
    if [ "$node" = 1 ] && [ -n "$others" ]; then
      # It may have lost its folder and made an id of its own, while the others were away.
      theirs=$(ask "$others" | cluster_id)
      [ -z "$theirs" ] || grep -qF "$theirs" "$folder/identity" ||
        die "the other controllers are of cluster $theirs, $folder is not: remove it"
    fi
  else
    # All controllers of a cluster need its id. The first makes it, unless the others have one already:
    # then it has had a folder before, and lost it.
    id="${BALLAST_SHARDCTL_CLUSTER_ID:-}"
    if [ -z "$id" ] && [ -n "$others" ]; then
      if [ "$node" = 1 ]; then
        status=$(ask "$others")
      else
        status=$(await "$others" '"cluster_id":')
      fi
      id=$(echo "$status" | cluster_id)
    fi
    id=$(shardctl format --folder "$folder" ${id:+--cluster-id "$id"})
    say "formatted cluster $id"
  fi
  exec shardctl run --folder "$folder"
}

run_master() {
  folder="$DATA/master"
  cluster="${BALLAST_MASTER_SHARDCTL:?names the shard controllers, HOST:PORT}"
  voters="${BALLAST_MASTER_VOTERS:?names the masters of the group, 1=HOST:PORT}"
  group="${BALLAST_MASTER_GROUP:-1}"
  if ! formatted "$folder"; then
    status=$(cluster_status "$cluster")
    own=$(echo "$voters" | tr ',' '\n' | sed -n "s/^${BALLAST_MASTER_NODE_ID:-1}=//p")
    member="\"group_id\":$group,\"address\":"
    if echo "$status" | grep -qF "$member"; then
      # Its masters have had folders before. An empty one gets what it lacks from the others; if none of
      # them leads the group, every object of it could vanish without a word.
      echo "$status" | grep -o "${member}[^}]*\"is_leader\":true" | grep -qvF "\"$own\"" ||
        die "group $group is in use and no other master leads it, but $folder is empty:" \
          "bring its volume back"
      touch "$DATA/joined"
    fi
    id=$(echo "$status" | cluster_id)
    shards=$(echo "$status" | sed -n 's/^[^[]*"shard_count":\([0-9]*\).*/\1/p')
    master format --folder "$folder" --cluster-id "$id" --shards "$shards"
    say "formatted a master of group $group, cluster $id"
  fi
  if [ "${BALLAST_JOIN:-no}" = yes ] && [ ! -e "$DATA/joined" ]; then
    # Joining again with the same addresses changes nothing. Later starts do not join: an operator may
    # have had the group leave. This master has to run before shards can come to it.
    # shellcheck disable=SC2046
    ballast --cluster "$cluster" group join --force --no-wait "$group" $(echo "$voters" | tr ',' ' ') >&2
    touch "$DATA/joined"
  fi
  exec master run --folder "$folder"
}

run_chunkserver() {
  folder="$DATA/chunkserver"
  if ! formatted "$folder"; then
    cluster_status "${BALLAST_CHUNKSERVER_SHARDCTL:?names the shard controller, HOST:PORT}" >/dev/null
    id=$(chunkserver format --folder "$folder")
    say "formatted chunk server $id"
  fi
  exec chunkserver run --folder "$folder"
}

has_store() { [ -f "$1/mirror" ] || [ -f "$1/chunkserver/identity" ]; }

if [ "${BALLAST_VOLUMES:-no}" = yes ]; then
  for argument; do
    shift
    volume="${argument%/disk}"
    if [ "$volume" != "$argument" ] && ! has_store "$argument"; then
      if [ -e "$volume/.minio.sys" ] || [ -d "$volume/.ballast" ] || has_store "$volume"; then
        argument="$volume"
      else
        # ballastd takes a missing directory for a disk that is not mounted. It reports a failed one.
        (umask 077 && mkdir -p "$argument") || true
      fi
    fi
    set -- "$@" "$argument"
  done
fi

export BALLASTD_DISKS="${BALLASTD_DISKS:-$DATA}"
[ "${1:-}" != minio ] || shift
case "${1:-}" in
  "" | server | -*) set -- ballastd "$@" ;;
  shardctl | master | chunkserver)
    # With arguments of its own it is an ordinary command: `shardctl --help`.
    if [ $# = 1 ]; then
      umask 077
      # MinIO's buckets may have the names of the servers' directories.
      if [ ! -f "$DATA/$1/identity" ] && { [ -d "$DATA/.ballast" ] || [ -e "$DATA/.minio.sys" ]; }; then
        DATA="$DATA/.ballast"
        mkdir -p "$DATA"
      fi
      "run_$1"
    fi
    ;;
esac
[ $$ != 1 ] || [ "$1" != ballastd ] || set -- env --block-signal=TERM,INT "$@"
exec "$@"
