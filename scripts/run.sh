# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# ./dev bench, sim, chaos, fuzz, docs and clean.

# Names of benchmarks: functions bench_NAME of bench/benchmarks.sh, else programs NAME_bench.
bench_names() {
  {
    sed -n 's/^bench_\([a-z0-9_]*\)().*/\1/p' bench/benchmarks.sh
    sed -n 's/^ *ballast_binary(\([a-z0-9_]*\)_bench.*/\1/p' bench/CMakeLists.txt
  } | sort -u
}

run_bench() {
  if [ $# = 0 ]; then
    say "benchmarks: ./dev bench NAME [ARGUMENTS]"
    bench_names
    return
  fi
  local name="$1"
  shift
  bench_names | grep -qxF -e "$name" ||
    die "no benchmark '$name'; there are: $(bench_names | tr '\n' ' ')"
  setup
  . bench/benchmarks.sh
  if declare -F "bench_$name" >/dev/null; then
    "bench_$name" "$@"
  else
    build release "${name}_bench"
    exec "build/release/bin/${name}_bench" "$@"
  fi
}

run_sim() {
  if [ "${1:-}" = --mutants ]; then
    shift
    . scripts/mutants.sh
    run_mutants "$@"
    return
  fi
  local seeds="${1:-1000..2000}"
  [[ "$seeds" =~ ^[0-9]+(\.\.[0-9]+)?$ ]] || die "sim takes a seed, a range such as 1..500, or --mutants, not '$seeds'"
  setup
  build release raft_sim_test shard_sim_test history_sim_test chunk_sim_test
  BALLAST_SIM_SEEDS="$seeds" build/release/tests/raft_sim_test
  BALLAST_SIM_SEEDS="$seeds" build/release/tests/shard_sim_test
  BALLAST_SIM_SEEDS="$seeds" build/release/tests/history_sim_test
  # What the simulated servers log of the faults done to them is of no interest unless one asks.
  if [ -n "${BALLAST_SIM_LOG:-}${BALLAST_SIM_TRACE:-}" ]; then
    BALLAST_SIM_SEEDS="$seeds" build/release/tests/chunk_sim_test
  else
    BALLAST_SIM_SEEDS="$seeds" build/release/tests/chunk_sim_test 2>build/chunk_sim.log ||
      { grep -v ' [EWI] ' build/chunk_sim.log; return 1; }
  fi
}

# chaos [cluster|ballastd|erasure|joined|claims] ARGUMENTS: without a name all, unless an option is the cluster's alone.
run_chaos() {
  local which=all argument
  case "${1:-}" in cluster | ballastd | erasure | joined | claims) which="$1" && shift ;; esac
  for argument in "$@"; do
    [[ "$which" != all || "$argument" =~ ^([^-]|--seed|--help|-h) ]] || which=cluster
  done
  setup
  [ "$which" = cluster ] || install_packages scripts/packages/test.txt
  build release shardctl master chunkserver ballast ballastd
  if [[ "$which" =~ ^(all|cluster)$ ]]; then "$PYTHON" -B tests/chaos/chaos.py "$@" || exit; fi
  if [[ "$which" =~ ^(all|ballastd)$ ]]; then "$PYTHON" -B tests/e2e/disks/store_chaos.py "$@" || exit; fi
  if [[ "$which" =~ ^(all|erasure)$ ]]; then "$PYTHON" -B tests/e2e/erasure/erasure_chaos.py "$@" || exit; fi
  if [[ "$which" =~ ^(all|joined)$ ]]; then "$PYTHON" -B tests/chaos/joined.py "$@" || exit; fi
  if [[ "$which" =~ ^(all|claims)$ ]]; then "$PYTHON" -B tests/chaos/claims.py "$@" || exit; fi
}

# fuzz [SECONDS]: for each target; what it finds new stays in build/fuzz/corpus; a crash is kept as build/fuzz/crash-*.
run_fuzz() {
  local seconds="${1:-60}" targets target found
  [[ "$seconds" =~ ^[1-9][0-9]*$ ]] || die "fuzz takes a number of seconds, not '$seconds'"
  setup
  mapfile -t targets < <(basename -s _fuzz.cc tests/fuzz/*_fuzz.cc)
  build fuzz "${targets[@]/%/_fuzz}"
  for target in "${targets[@]}"; do
    found="build/fuzz/corpus/$target"
    mkdir -p "$found"
    "build/fuzz/bin/${target}_fuzz" "-max_total_time=$seconds" -max_len=4096 -timeout=10 \
      -rss_limit_mb=1024 -artifact_prefix=build/fuzz/ -print_final_stats=1 -verbosity=0 \
      "$found" "tests/fuzz/corpus/$target"
  done
}

run_clean() {
  case "${1:-}" in
    "") find build -mindepth 1 -maxdepth 1 ! -name deps -exec rm -rf {} + 2>/dev/null || true ;;
    --all) rm -rf build console/node_modules ;;
    *) die "clean takes nothing or --all, not '$1'" ;;
  esac
}
