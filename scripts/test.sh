# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# ./dev test and ./dev check.
. scripts/console.sh
. scripts/kubernetes.sh
. scripts/node_package.sh
. scripts/release_tests.sh
. scripts/run.sh
. scripts/shares.sh
. scripts/site.sh
. scripts/stages.sh
. scripts/systemd.sh
. scripts/test_tools.sh
. scripts/upgrade.sh
. scripts/style.sh

UNIT_TESTS_PASSED=build/release/unit_tests_passed
export UBSAN_OPTIONS="${UBSAN_OPTIONS:-print_stacktrace=1}"

# watched NAME SECONDS COMMAND...: a test outside of ctest, with that limit for each of its cases.
watched() { "$PYTHON" tests/watchdog/watchdog.py "$@"; }

# tests PRESET [CTEST ARGUMENTS...]
# Tests on real processes mostly wait, so several share a processor.
tests() {
  local preset="$1"
  shift
  ctest --test-dir "build/$preset" --parallel "${BALLAST_TEST_JOBS:-$((2 * $(nproc) + 1))}" --output-on-failure \
    --no-tests=error "$@" </dev/null
}

# run_unit_tests [CTEST ARGUMENTS...]: notes when they passed, so that ./dev check can leave out what is unchanged.
run_unit_tests() {
  # The checked heap reuses freed memory sooner, which saves page faults.
  [ -n "$BALLAST_FULL" ] || local -x ASAN_OPTIONS="${ASAN_OPTIONS:-quarantine_size_mb=16}"
  touch "$UNIT_TESTS_PASSED.new"
  tests release --label-regex unit "$@"
  mv "$UNIT_TESTS_PASSED.new" "$UNIT_TESTS_PASSED"
}

has_memory_for_stores() {
  local needed_kib=$((16 << 20))
  [ -w /dev/shm ] && ! grep -q ' /dev/shm .*noexec' /proc/mounts &&
    [ "$(df -k --output=avail /dev/shm | tail -n 1)" -ge "$needed_kib" ] &&
    [ "$(awk '$1 == "MemAvailable:" { print $2 }' /proc/meminfo)" -ge "$needed_kib" ]
}

# Stores in memory need less processor time. With --full they are on a disk.
run_other_tests() (
  if [ -z "$BALLAST_FULL${BALLAST_SCRATCH:-}" ] && has_memory_for_stores; then
    BALLAST_SCRATCH=$(mktemp -d /dev/shm/XXXXXX)
    export BALLAST_SCRATCH
    trap 'rm -rf "$BALLAST_SCRATCH"' EXIT
    chmod 1777 "$BALLAST_SCRATCH"
  fi
  tests release --label-exclude unit
)

run_sanitized_unit_tests() {
  build asan-ubsan
  BALLAST_FULL="" tests asan-ubsan
}

# The fixed seeds once more, where a use after free would show.
run_sanitized_simulations() {
  build asan-ubsan raft_sim_test chunk_sim_test
  watched raft_sim_test 1800 build/asan-ubsan/tests/raft_sim_test
  watched chunk_sim_test 1800 build/asan-ubsan/tests/chunk_sim_test
}

# The end-to-end tests on programs with sanitizers. Tests kill processes and expect others to fail, so reports go to
# files, and any file fails the stage.
run_sanitized_programs() {
  local reports="$BALLAST_TOP/build/asan-programs/reports" status=0
  build asan-programs e2e_programs
  rm -rf "$reports" && mkdir -m 1777 "$reports"
  BALLAST_FULL="" BALLAST_TIMEOUT_FACTOR=3 BALLAST_TEST_JOBS="${BALLAST_TEST_JOBS:-$((2 * $(nproc)))}" \
    tests asan-programs --tests-regex '_e2e$' || status=$?
  # A process that is killed during its leak check writes only this notice.
  find "$reports" -type f ! -empty ! -exec grep -qv 'was not suspended. False leaks are possible' {} ';' -delete
  find "$reports" -type f -exec tail -v -n 100 {} +
  [ -z "$(ls "$reports")" ] || die "sanitizers reported errors in $reports"
  return "$status"
}

run_gcc_tests() {
  build gcc
  BALLAST_FULL="" tests gcc --label-regex unit
  BALLAST_FULL="" tests gcc --tests-regex '^s3_smoke_e2e$'
}

# Runs on the processor time that the tests leave.
static_checks() {
  renice -n 19 -p "$BASHPID" >/dev/null
  optional_stage "lint" lint_files
  optional_stage "lint, console" lint_console
  optional_stage "lint, Node package" lint_node_package
  optional_stage "tests, lint" watched lint_test 1800 "$PYTHON" tests/lint/lint_test.py
  optional_stage "site" build_site
}

run_all_tests() {
  required_stage "packages" install_test_packages
  in_background stage "test tools" download_test_tools
  required_stage "build unit tests" build release unit_tests
  finish_background # the programs embed the console, which needs its npm packages
  required_stage "build" build release
  in_background static_checks
  optional_stage "unit tests" run_unit_tests
  optional_stage "other tests" run_other_tests
  finish_background
  [ -z "$BALLAST_SHARE" ] || stage "shares" check_shares
  full_stage "fuzz" run_fuzz 15
  full_stage "tests, asan-ubsan" run_sanitized_unit_tests
  full_stage "tests, asan-programs" run_sanitized_programs
  full_stage "containers" watched compose_test 3600 "$PYTHON" tests/e2e/containers/compose_test.py
  full_stage "rolling upgrade" run_rolling_upgrade
  full_stage "systemd" run_systemd_tests
  full_stage "release files" run_release_tests
  full_stage "kubernetes" run_kubernetes_tests
  full_stage "long simulations" watched simulations 7200 ./dev sim 1000..3000
  full_stage "simulations, asan-ubsan" run_sanitized_simulations
  full_stage "benches" build release benches
  full_stage "format of older files" check_older_files
  full_stage "sources alone" build tidy
  full_stage "headers alone" check_headers
  full_stage "tests, gcc" run_gcc_tests
}

# select_tests NAME...: see scripts/select_tests.py.
select_tests() {
  build release build.ninja >/dev/null # updates the list of tests
  "$PYTHON" scripts/select_tests.py build/release "$@"
}

run_matching_tests() {
  local selection targets part entries
  install_test_packages
  selection=$(select_tests "$@")
  [ -n "$selection" ] || die "no test matches '$*'; ./dev test --list names them"
  mapfile -t targets < <(awk '$2 != "-" { print $2 }' <<<"$selection" | sort -u)
  if [[ " ${targets[*]} " = *" e2e_programs "* ]]; then stage "test tools" download_test_tools; fi
  [ "${#targets[@]}" = 0 ] || required_stage "build" build release "${targets[@]}"
  for part in whole cases; do
    entries=$(awk -v part="$part" '$3 == part { print $1 }' <<<"$selection" | paste -sd '|')
    if [ "$part" = cases ]; then local -x BALLAST_CASES="$*"; fi
    [ -z "$entries" ] || stage "tests" tests release --tests-regex "^($entries)\$"
  done
}

select_stage() {
  local known
  known=$(optional_stages_of run_all_tests)
  grep -qxF -e "$1" <<<"$known" || die "no stage '$1'; there are:"$'\n'"$known"
  SELECTED_STAGES+="$1"$'\n'
  BALLAST_FULL=1
}

run_tests() {
  local names=() share=""
  export BALLAST_FULL="" BALLAST_SHARE=""
  for_developers
  while [ $# -gt 0 ]; do
    case "$1" in
      --full) BALLAST_FULL=1 ;;
      --share) share="${2:-?}"; shift ;;
      --stage) select_stage "${2:-}"; shift ;;
      --stage=*) select_stage "${1#*=}" ;;
      --stages) optional_stages_of run_all_tests; return ;;
      --list) install_test_packages >&2; select_tests "" | cut -d ' ' -f 1 | sort; return ;;
      -* | "") die "test takes names of tests, --full, --share N, --stage NAME, --stages or --list, not '$1'" ;;
      *) names+=("$1") ;;
    esac
    shift
  done
  [ -z "$SELECTED_STAGES" ] || [ "${#names[@]}" = 0 ] || die "test takes names of tests or --stage, not both"
  if [ -z "$BALLAST_FULL${names[*]}" ]; then
    select_share "$share"
  elif [ -n "$share" ]; then
    die "test takes --share only alone"
  fi
  begin_stages
  if [ "${#names[@]}" = 0 ]; then run_all_tests; else run_matching_tests "${names[@]}"; fi
  summary
}

# The programs that were linked since all unit tests last passed; all of them if a file that they read has changed.
run_changed_unit_tests() {
  local pattern=".*" inputs
  mapfile -t inputs < <(git ls-files "*FORMATS.md" "*.tsv")
  inputs+=(tests/{fuzz,scripts,unit})
  if [ -f "$UNIT_TESTS_PASSED" ] &&
    [ -z "$(find "${inputs[@]}" -type f -newer "$UNIT_TESTS_PASSED" ! -name '*.cc' ! -name '*.h')" ]; then
    pattern=tidy_test$(find build/release/tests -maxdepth 1 -type f -executable -newer "$UNIT_TESTS_PASSED" -printf '|%f')
  fi
  run_unit_tests --tests-regex "^($pattern)\$"
}

quick_checks() {
  stage "S3 smoke test" tests release --tests-regex '^s3_smoke_e2e$'
  stage "format and lint" lint_changes
}

run_check() {
  [ $# = 0 ] || die "check takes no arguments"
  export BALLAST_FULL=""
  for_developers
  begin_stages
  install_test_packages
  install_node_modules all
  required_stage "build" build release unit_tests ballastd ballast
  in_background quick_checks
  stage "unit tests" run_changed_unit_tests
  finish_background
  summary
}
