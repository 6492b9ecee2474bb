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
# The containers of a cluster share the volume /credentials (BALLAST_CREDENTIALS_VOLUME). The first shard
# controller fills it. Each server obtains a certificate of its own with it, and commands find theirs in it.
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
SHARED="${BALLAST_CREDENTIALS_VOLUME:-/credentials}"

say() { echo "entrypoint: $*" >&2; }
die() {
  say "$*"
  exit 1
}
formatted() { [ -e "$1/identity" ]; }
has_certificate() { [ -f "$1/cert.pem" ]; }

# An open cluster of an earlier release has none.
use_shared_credentials() {
  for role in administrator client; do
    if [ -z "${BALLAST_CREDENTIALS:-}" ] && has_certificate "$SHARED/$role"; then
      export BALLAST_CREDENTIALS="$SHARED/$role"
    fi
  done
}

# Gives the directory $2 a node's credentials from the controllers $1, under the name $3.
enroll() {
  if has_certificate "$SHARED/administrator" && ! has_certificate "$2"; then
    ballast --cluster "$1" --timeout 60s credentials --role node --name "$3" --out "$2" >/dev/null
  fi
}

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

# The id of the cluster that this controller belongs to; empty if nothing knows of one.
find_cluster() {
  if [ -f "$SHARED/cluster" ]; then
    cat "$SHARED/cluster"
  elif [ -n "${BALLAST_SHARDCTL_CREDENTIALS:-}" ] && [ -n "${BALLAST_SHARDCTL_CLUSTER_ID:-}" ]; then
    echo "$BALLAST_SHARDCTL_CLUSTER_ID"
  elif [ -n "$others" ]; then
    ask "$others" | cluster_id
  fi
}

# All controllers of a cluster need its id. The first makes it, unless there is one already: then it has
# had a folder before, and lost it.
format_shardctl() {
  tries=0
  until id=$(find_cluster) && { [ -n "$id" ] || [ "$node" = 1 ]; }; do
    tries=$((tries + 1))
    [ "$tries" -lt 60 ] || die "the first shard controller has not created the cluster"
    sleep 1
  done
  if [ -n "$id" ]; then
    [ -n "$others" ] || die "cluster $id exists, but $folder is empty: bring its volume back"
    shardctl format --folder "$folder" --cluster-id "$id" >/dev/null
  elif [ -w "$SHARED" ]; then
    [ -e "$folder" ] || [ -e "$SHARED/administrator" ] || touch "$DATA/founding"
    id=$(shardctl format --folder "$folder" --out "$SHARED")
    rm -f "$DATA/founding"
  else
    id=$(shardctl format --folder "$folder")
  fi
  say "formatted cluster $id"
}

run_shardctl() {
  folder="$DATA/shardctl"
  node="${BALLAST_SHARDCTL_NODE_ID:-1}"
  others=$(echo "${BALLAST_SHARDCTL_VOTERS:-}" | tr ',' '\n' | sed "/^$node=/d; s/^[0-9]*=//" |
    paste -s -d , -)
  if [ -e "$DATA/founding" ]; then
    # That was interrupted, so nothing has used these. `client` is a mount point.
    rm -rf "$folder" "$SHARED/administrator" "$SHARED"/shardctl-* "$SHARED"/client/*
    unset BALLAST_CREDENTIALS
  fi
  if ! formatted "$folder"; then
    format_shardctl
  elif [ "$node" = 1 ] && [ -n "$others" ]; then
    # It may have lost its folder and made an id of its own, while the others were away.
    theirs=$(find_cluster)
    [ -z "$theirs" ] || grep -qF "$theirs" "$folder/identity" ||
      die "the other controllers are of cluster $theirs, $folder is not: remove it"
  fi
  use_shared_credentials
  if has_certificate "$SHARED/administrator" && [ ! -f "$SHARED/cluster" ]; then
    sed -n 's/^cluster //p' "$folder/identity" >"$SHARED/cluster.$node"
    sync "$SHARED/cluster.$node"
    mv "$SHARED/cluster.$node" "$SHARED/cluster"
  fi
  if [ -d "$SHARED/shardctl-$node" ]; then
    if ! has_certificate "$folder/security"; then
      rm -rf "$folder/security" "$DATA/security.new"
      cp -R "$SHARED/shardctl-$node" "$DATA/security.new"
      sync "$DATA/security.new"/* "$DATA/security.new"
      mv "$DATA/security.new" "$folder/security"
    fi
    sync "$folder"
    rm -rf "$SHARED/shardctl-$node"
  fi
  [ -z "$others" ] || enroll "$others" "$folder/security" "shardctl $node"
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
  enroll "$cluster" "$folder/security" "master ${BALLAST_MASTER_NODE_ID:-1} of group $group"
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
  cluster="${BALLAST_CHUNKSERVER_SHARDCTL:?names the shard controller, HOST:PORT}"
  if ! formatted "$folder"; then
    status=$(cluster_status "$cluster")
    id=$(chunkserver format --folder "$folder" --cluster-id "$(echo "$status" | cluster_id)")
    say "formatted chunk server $id"
  fi
  enroll "$cluster" "$folder/security" "chunkserver ${BALLAST_CHUNKSERVER_ADVERTISE:-}"
  exec chunkserver run --folder "$folder"
}

run_s3gateway() {
  if [ -z "${BALLAST_S3GATEWAY_CREDENTIALS:-}" ]; then
    enroll "${BALLAST_S3GATEWAY_CLUSTER:-127.0.0.1:7400}" "$DATA/s3gateway" s3gateway
    if has_certificate "$DATA/s3gateway"; then export BALLAST_S3GATEWAY_CREDENTIALS="$DATA/s3gateway"; fi
  fi
  exec s3gateway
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
use_shared_credentials
[ "${1:-}" != minio ] || shift
case "${1:-}" in
  "" | server | -*) set -- ballastd "$@" ;;
  s3gateway) [ $# != 1 ] || run_s3gateway ;;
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
