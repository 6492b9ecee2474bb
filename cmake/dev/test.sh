# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# ./dev test: stages, each timed; a failed build ends the run, failed tests let the rest run.

STAGES=()
FAILED=0

# stage NAME COMMAND...: runs it, notes seconds and outcome.
stage() {
  local name="$1" begin=$SECONDS status=0
  shift
  # In a subshell with errexit of its own, which a condition would switch off.
  set +e
  (
    set -e
    "$@"
  )
  status=$?
  set -e
  if [ "$status" = 0 ]; then
    STAGES+=("$(printf '%6d s  %s' $((SECONDS - begin)) "$name")")
  else
    STAGES+=("$(printf '%6d s  %s: FAILED' $((SECONDS - begin)) "$name")")
    FAILED=1
  fi
  return "$status"
}

summary() {
  say "summary (${SECONDS} s in all)"
  printf '%s\n' "${STAGES[@]}" >&2
  if [ "$FAILED" = 0 ]; then
    printf 'all tests passed\n' >&2
  fi
  exit "$FAILED"
}

# tests PRESET [CTEST ARGUMENTS...]
tests() {
  local preset="$1"
  shift
  export UBSAN_OPTIONS="${UBSAN_OPTIONS:-print_stacktrace=1}"
  # One more than there are processors: tests on real processes wait for timeouts half of their time.
  ctest --test-dir "build/$preset" --parallel $(($(nproc) + 1)) --output-on-failure --no-tests=error \
    "$@" </dev/null
}

# The fixed seeds once more, where a use after free would show.
run_sanitized_simulations() {
  build asan-ubsan raft_sim_test chunk_sim_test
  build/asan-ubsan/tests/raft_sim_test
  build/asan-ubsan/tests/chunk_sim_test
}

# install_s3_clients [all]: what s3_clients_test.py would otherwise pass over.
install_s3_clients() {
  install_packages cmake/dev/test_packages.txt
  if [ "${1:-}" = all ]; then
    install_packages cmake/dev/full_test_packages.txt
    unpack docker-registry docker-registry # installed it would start a service
  fi
  local folder=build/deps/s3_clients
  if command -v npm >/dev/null && ! cmp -s tests/e2e/s3_clients.package.json "$folder/package.json"; then
    rm -rf "$folder" "$folder.new" && mkdir -p "$folder.new"
    cp tests/e2e/s3_clients.package.json "$folder.new/package.json"
    if (cd "$folder.new" && npm install --no-audit --no-fund); then
      mv "$folder.new" "$folder" # last: says that all is there
    else
      say "npm cannot have its packages: the S3 clients for Node are passed over"
    fi
  fi
}

run_tests() {
  local full=0
  case "${1:-}" in
    "") ;;
    --full) full=1 ;;
    *) die "test takes nothing or --full, not '$1'" ;;
  esac
  stage "setup" setup || summary
  if [ "$full" = 1 ]; then
    stage "S3 clients" install_s3_clients all || true
  else
    stage "S3 clients" install_s3_clients || true
  fi
  stage "build release" build release || summary
  stage "tests, release" tests release || true
  stage "build asan-ubsan" build asan-ubsan || summary
  stage "tests, asan-ubsan (unit)" tests asan-ubsan || true
  . cmake/dev/run.sh
  stage "fuzz" run_fuzz 15 || true
  if [ "$full" = 1 ]; then
    . cmake/dev/style.sh
    stage "containers" /usr/bin/python3 -B tests/e2e/compose_test.py || true
    stage "long simulations" run_sim 1000..3000 || true
    stage "simulations, asan-ubsan" run_sanitized_simulations || true
    stage "benches" build release benches || true
    stage "lint" run_lint --all || true
    stage "headers alone" check_headers || true
  fi
  summary
}
