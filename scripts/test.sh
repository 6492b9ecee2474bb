# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# ./dev test: stages, each timed; a failed build ends the run, failed tests let the rest run.

STAGES=()
FAILED=0
BLOCKED_BY="" # the required stage that failed

# skipped TEXT: a line for the summary. The watchdog adds skipped test cases to the same file.
skipped() { printf '%s\n' "$1" >>"$BALLAST_SKIPPED"; }

# watched NAME SECONDS COMMAND...: a test outside of ctest, with that limit for each of its cases.
watched() { "$PYTHON" -B tests/watchdog/watchdog.py "$@"; }

# stage NAME COMMAND...: runs it, notes seconds and outcome. Never call it in a condition or before
# "||": bash would ignore errexit in the whole stage, and only its last command could fail it.
stage() {
  local name="$1" begin=$SECONDS status=0
  shift
  if [ -n "$BLOCKED_BY" ]; then
    skipped "stage '$name': '$BLOCKED_BY' failed"
    return
  fi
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
    FAILED=$((FAILED + 1))
  fi
}

# A stage without which no later one can run.
required_stage() {
  local before=$FAILED
  stage "$@"
  [ "$FAILED" = "$before" ] || BLOCKED_BY="$1"
}

# A stage that runs only with --full.
full_stage() {
  if [ -n "$BALLAST_FULL" ]; then
    stage "$@"
  else
    skipped "stage '$1': needs ./dev test --full"
  fi
}

summary() {
  say "summary (${SECONDS} s in all)"
  printf '%s\n' "${STAGES[@]}" >&2
  sed 's/^/ skipped  /' "$BALLAST_SKIPPED" >&2
  [ "$FAILED" = 0 ] || die "$FAILED of ${#STAGES[@]} stages failed"
  if [ -s "$BALLAST_SKIPPED" ]; then
    printf 'all tests that ran passed; %d skipped\n' "$(wc -l <"$BALLAST_SKIPPED")" >&2
  else
    printf 'all tests passed\n' >&2
  fi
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
  watched raft_sim_test 1800 build/asan-ubsan/tests/raft_sim_test
  watched chunk_sim_test 1800 build/asan-ubsan/tests/chunk_sim_test
}

# install_s3_clients [all]: what s3_clients_test.py would otherwise pass over.
install_s3_clients() {
  install_packages scripts/packages/test.txt
  if [ "${1:-}" = all ]; then
    install_packages scripts/packages/full_test.txt
    unpack docker-registry docker-registry # installed it would start a service
  fi
  local folder=build/deps/s3_clients
  if command -v npm >/dev/null && ! cmp -s tests/e2e/s3_clients.package.json "$folder/package.json"; then
    rm -rf "$folder" "$folder.new" && mkdir -p "$folder.new"
    cp tests/e2e/s3_clients.package.json "$folder.new/package.json"
    if (cd "$folder.new" && npm install --no-audit --no-fund); then
      mv "$folder.new" "$folder" # last: says that all is there
    else
      say "npm could not install its packages: skipping the S3 clients for Node"
    fi
  fi
}

# For tests/e2e/cluster/helm_test.py.
install_helm() {
  command -v helm >/dev/null || install_from_conda helm helm kubernetes-helm
}

# All before the build: installing a package invalidates the precompiled headers.
install_test_tools() {
  install_packages scripts/packages/lint.txt
  install_helm
  install_browser
  unpack prometheus prometheus # for promtool; installed, it would start a service
  if [ -n "$BALLAST_FULL" ]; then
    install_s3_clients all
    install_from_conda minio minio minio-server minio-client
    install_from_conda opentofu tofu opentofu
  else
    install_s3_clients
  fi
}

run_tests() {
  case "${1:-}" in
    "") export BALLAST_FULL="" ;;
    --full) export BALLAST_FULL=1 ;;
    *) die "test takes nothing or --full, not '$1'" ;;
  esac
  for_developers
  . scripts/console.sh
  . scripts/run.sh
  . scripts/style.sh
  . scripts/upgrade.sh
  mkdir -p build
  export BALLAST_SKIPPED="$BALLAST_TOP/build/skipped.txt"
  : >"$BALLAST_SKIPPED"
  required_stage "setup" setup
  stage "test tools" install_test_tools
  required_stage "build release" build release
  stage "lint" lint_files
  stage "lint, console" lint_console
  stage "tests, lint" watched lint_test 300 "$PYTHON" -B tests/lint/lint_test.py
  stage "tests, release" tests release
  stage "tests, console" test_console
  required_stage "build asan-ubsan" build asan-ubsan
  stage "tests, asan-ubsan (unit)" tests asan-ubsan
  stage "fuzz" run_fuzz 15
  full_stage "containers" watched compose_test 3600 "$PYTHON" -B tests/e2e/compose_test.py
  full_stage "rolling upgrade" run_rolling_upgrade
  full_stage "long simulations" watched simulations 7200 ./dev sim 1000..3000
  full_stage "simulations, asan-ubsan" run_sanitized_simulations
  full_stage "benches" build release benches
  full_stage "lint of older files" lint_everything
  full_stage "headers alone" check_headers
  summary
}
