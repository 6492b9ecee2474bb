# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# `./dev bench NAME` runs the function bench_NAME, which builds and fetches what the benchmark needs and starts it.
# Debian's packages of other servers are unpacked in build/deps, because installing them would start services.

# run_script FILE ARGUMENT...
run_script() {
  local script="bench/$1"
  shift
  PYTHONPATH="$BALLAST_TOP/bench/common:$PYTHONPATH" exec "$PYTHON" -B "$script" "$@"
}

# Standard output is for the results.
build_programs() { build release "$@" >&2; }
# For the benchmarks that take their programs from the directory $BALLAST_BIN, if it is set.
build_unless_given() { [ -n "${BALLAST_BIN:-}" ] || build_programs "$@"; }

unpack_wrk() { unpack wrk wrk libluajit-5.1-2; }
install_minio() { install_from_conda minio minio minio-server minio-client; }
etcd_program() { command -v etcd || { unpack etcd etcd-server && echo build/deps/etcd/usr/bin/etcd; }; }

bench_build() { run_script development/build.py "$@"; }

bench_bundles() {
  build_unless_given ballast ballastd
  run_script s3/bundles.py "$@"
}

bench_clients() {
  local script
  install_packages <(printf '%s\n' 'python3-boto3 boto3' 'python3-awscrt -') >&2
  build_unless_given ballastd
  for script in bench/clients/*_transfer.py; do (run_script "${script#bench/}" "$@"); done
}

bench_classes() {
  install_packages <(printf '%s\n' 'xfsprogs -') >&2
  build_unless_given ballast ballastd hard_disk_model
  run_script erasure/class_rates.py "$@"
}

bench_cluster() {
  unpack_wrk
  build_unless_given ballast ballastd shardctl master chunkserver s3gateway
  run_script cluster/cluster.py "$@"
}

bench_compression() {
  unpack_wrk
  install_packages <(echo 'zstd zstd') >&2
  build_unless_given ballast ballastd
  run_script s3/compression_cost.py "$@"
}

bench_configurations() {
  build_programs shardctl master ballast configurations_bench
  run_script cluster/configurations.py "$@"
}

bench_console() {
  . scripts/console.sh
  install_browser >&2
  unpack_wrk
  build_unless_given ballast ballastd
  run_script console/console.py "$@"
}

bench_conversion() {
  unpack_wrk
  install_minio
  build_unless_given ballast ballastd
  run_script conversion/conversion.py "$@"
}

# export_with_load COMMIT DIRECTORY: that commit's tree, with today's objects_bench as its only benchmark, so that the
# same load goes through the client library of that time.
export_with_load() {
  local commit="$1" tree="$2"
  mkdir -p build/deps "$tree/build" "$tree/bench/peers"
  git archive "$commit" | tar -x -C "$tree"
  cp bench/peers/objects* "$tree/bench/peers"
  sed -i 's/\.Addresses(/.Texts(/' "$tree/bench/peers/objects_bench.cc" # which early commits lack
  echo 'ballast_binary(objects_bench SOURCES peers/objects_ballast.cc peers/objects_bench.cc peers/objects_moosefs.cc
    DEPS client common_cli)' >"$tree/bench/CMakeLists.txt"
  ln -s "$PWD/build/deps" "$tree/build/deps" # last: marks the tree as complete
}

bench_cost() {
  local commit old
  commit=$(git rev-parse --verify --quiet --short "${1:-}^{commit}") ||
    die "usage: ./dev bench cost COMMIT [--pairs N] [--json]"
  shift
  old="build/commits/$commit"
  [ -e "$old/build/deps" ] || export_with_load "$commit" "$old"
  "$old/dev" build release shardctl master chunkserver ballast objects_bench >&2
  build_programs shardctl master chunkserver ballast objects_bench heal_bench
  run_script peers/cost.py "$old" "$@"
}

bench_data() {
  build_programs shardctl master chunkserver ballast data_bench
  run_script chunks/data.py "$@"
}

bench_erasure() {
  install_minio
  install_packages <(printf '%s\n' 'openssl openssl' 'xfsprogs -' 'rclone rclone') >&2
  build_unless_given ballast ballastd hard_disk_model reference_server
  if [ -n "${BALLAST_BIN:-}" ] && ! [[ -x "$BALLAST_BIN/hard_disk_model" && -x "$BALLAST_BIN/reference_server" ]]; then
    build_programs hard_disk_model reference_server
  fi
  run_script erasure/erasure.py "$@"
}

bench_features() {
  unpack_wrk
  build_unless_given ballast ballastd
  run_script s3/features.py "$@"
}

bench_files() {
  install_minio
  build_unless_given ballast ballastd
  run_script clients/files.py "$@"
}

bench_forks() {
  unpack_wrk
  build_unless_given ballast ballastd
  run_script erasure/fork_rates.py "$@"
}

bench_gateway() {
  build_programs gateway
  run_script cluster/gateway.py "$@"
}

bench_groups() {
  local etcd
  etcd=$(etcd_program)
  build_programs shardctl master chunkserver ballast meta_bench
  run_script metadata/groups.py --etcd "$etcd" "$@"
}

bench_growth() {
  install_minio
  build_unless_given ballast ballastd
  run_script s3/growth.py "$@"
}

bench_hanging_disk() {
  install_packages <(echo 'python3-boto3 boto3') >&2
  build_unless_given ballastd
  run_script s3/hanging_disk.py "$@"
}

bench_heal() {
  build_programs shardctl master chunkserver ballast heal_bench
  run_script repair/heal.py "$@"
}

bench_heartbeats() {
  build_programs shardctl master chunkserver ballast meta_bench heartbeats_bench replica_memory_bench
  run_script cluster/heartbeats.py "$@"
}

bench_integrations() {
  unpack_wrk
  install_minio
  install_from_conda vault vault vault
  unpack_server slapd slapd ldap-utils
  unpack_server rabbitmq rabbitmq-server
  build_unless_given ballast ballastd
  run_script s3/integrations.py "$@"
}

bench_load() {
  [ -n "${BALLAST_MINIO_BIN:-}" ] || install_minio
  build_unless_given ballast ballastd
  run_script erasure/load.py "$@"
}

bench_master_groups() {
  unpack_wrk
  build_unless_given ballast ballastd
  run_script cluster/master_groups.py "$@"
}

bench_meta() {
  build_programs shardctl master ballast meta_bench
  run_script metadata/meta.py "$@"
}

bench_metrics() {
  unpack_wrk
  build_unless_given ballast ballastd
  run_script s3/metrics.py "$@"
}

bench_peers() {
  local etcd
  etcd=$(etcd_program)
  unpack moosefs moosefs-master moosefs-chunkserver libmfsio1
  build_programs shardctl master chunkserver ballast meta_bench objects_bench heal_bench
  run_script peers/peers.py --etcd "$etcd" --moosefs build/deps/moosefs "$@"
}

bench_read_cache() {
  build_programs shardctl master chunkserver ballast read_cache_bench
  run_script chunks/read_cache.py "$@"
}

bench_rebalance() {
  build_programs shardctl master chunkserver ballast heal_bench
  run_script repair/rebalance.py "$@"
}

bench_replication() {
  unpack_wrk
  install_minio
  build_unless_given ballast ballastd
  run_script replication/replication.py "$@"
}

# Only this benchmark needs libmemcached, so ./dev setup does not install it.
bench_ring() {
  local header=/usr/include/libmemcached/memcached.h
  if [ ! -f "$header" ]; then
    say "installing libmemcached-dev, for the comparison"
    (apt update -q && apt install -y -q --no-install-recommends libmemcached-dev) >&2 ||
      say "libmemcached-dev cannot be installed: ketama is left out"
  fi
  # A build that was configured before looks for it again.
  if [ -f "$header" ] && grep -qs 'LIBMEMCACHED.*NOTFOUND' build/release/CMakeCache.txt; then
    cmake build/release >/dev/null
  fi
  build_programs ring_bench
  exec build/release/bin/ring_bench "$@"
}

bench_s3() {
  local libraries
  # Their missing libraries are unpacked with them; other tools that they depend on are not.
  libraries=$(apt-get install --simulate --no-install-recommends radosgw ceph-osd ceph-common nginx apache2-utils wrk |
    sed -nE 's/^Inst ((lib|python3-)[^ ]*) \(.*/\1/p')
  # shellcheck disable=SC2086
  unpack s3-peers radosgw ceph-mon ceph-osd ceph-common ceph-base nginx apache2-utils wrk $libraries
  build_unless_given ballastd s3gateway objects_bench heal_bench
  run_script s3/s3.py --peers build/deps/s3-peers "$@"
}

# BALLAST_RELEASE_02_BIN names a directory with the programs of release 0.2, to use instead of building them.
bench_scale() {
  . scripts/upgrade.sh
  unpack_wrk
  install_minio
  install_from_conda garage garage garage
  build_unless_given ballast ballastd chunkserver master s3gateway shardctl
  [ -n "${BALLAST_RELEASE_02_BIN:-}" ] || build_release a0fa220 ballast ballastd >&2
  run_script scale/scale.py "$@"
}

bench_shards() {
  build_programs shardctl master ballast shards_bench
  unpack redis redis-server redis-tools liblzf1 libhiredis0.14 liblua5.1-0 lua-bitop lua-cjson
  run_script metadata/shards.py --redis build/deps/redis "$@"
}

bench_sweep() {
  install_minio
  build_unless_given ballast ballastd gateway
  run_script sweep/sweep.py "$@"
}

bench_wear() {
  install_minio
  build_unless_given ballast ballastd
  run_script s3/wear.py "$@"
}
