# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# ./dev test and ./dev check.
. scripts/console.sh
. scripts/release_tests.sh
. scripts/run.sh
. scripts/site.sh
. scripts/stages.sh
. scripts/test_tools.sh
. scripts/upgrade.sh
. scripts/style.sh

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

# The fixed seeds once more, where a use after free would show.
run_sanitized_simulations() {
  build asan-ubsan raft_sim_test chunk_sim_test
  watched raft_sim_test 1800 build/asan-ubsan/tests/raft_sim_test
  watched chunk_sim_test 1800 build/asan-ubsan/tests/chunk_sim_test
}

# run_sanitized_programs [CTEST ARGUMENTS...]: the end-to-end tests on programs with sanitizers. Tests kill processes
# and expect others to fail, so reports go to files, and any file fails the stage.
run_sanitized_programs() {
  local reports="$BALLAST_TOP/build/asan-programs/reports" status=0
  build asan-programs e2e_programs
  rm -rf "$reports" && mkdir -m 1777 "$reports"
  BALLAST_FULL="" BALLAST_TIMEOUT_FACTOR=3 BALLAST_TEST_JOBS="${BALLAST_TEST_JOBS:-$((2 * $(nproc)))}" \
    tests asan-programs --tests-regex '_e2e$' "$@" || status=$?
  find "$reports" -type f -exec tail -v -n 100 {} +
  [ -z "$(ls "$reports")" ] || die "sanitizers reported errors in $reports"
  return "$status"
}

# Runs on the processor time that the tests leave.
static_checks() {
  renice -n 19 -p "$BASHPID" >/dev/null
  stage "lint" lint_files
  stage "lint, console" lint_console
  stage "tests, lint" watched lint_test 1800 "$PYTHON" tests/lint/lint_test.py
  stage "site" build_site
}

run_all_tests() {
  required_stage "packages" install_test_packages
  in_background stage "test tools" download_test_tools
  required_stage "build asan-ubsan" build asan-ubsan
  stage "tests, asan-ubsan (unit)" tests asan-ubsan
  finish_background
  required_stage "build release" build release
  in_background static_checks
  stage "tests, release" tests release
  finish_background
  full_stage "fuzz" run_fuzz 15
  full_stage "tests, asan-programs" run_sanitized_programs
  full_stage "containers" watched compose_test 3600 "$PYTHON" tests/e2e/compose_test.py
  full_stage "rolling upgrade" run_rolling_upgrade
  full_stage "release files" run_release_tests
  full_stage "long simulations" watched simulations 7200 ./dev sim 1000..3000
  full_stage "simulations, asan-ubsan" run_sanitized_simulations
  full_stage "benches" build release benches
  full_stage "lint of older files" lint_everything
  full_stage "headers alone" check_headers
}

# run_selected PRESET NAME...: builds and runs what scripts/select_tests.py finds there.
run_selected() {
  local preset="$1" selection targets part entries
  shift
  selection=$("$PYTHON" scripts/select_tests.py "build/$preset" "$@")
  [ -n "$selection" ] || return 0
  FOUND_TESTS=1
  mapfile -t targets < <(awk '$2 != "-" { print $2 }' <<<"$selection" | sort -u)
  if [[ " ${targets[*]} " = *" e2e_programs "* ]]; then stage "test tools" download_test_tools; fi
  [ "${#targets[@]}" = 0 ] || required_stage "build $preset" build "$preset" "${targets[@]}"
  for part in whole cases; do
    entries=$(awk -v part="$part" '$3 == part { print $1 }' <<<"$selection" | paste -sd '|')
    if [ "$part" = cases ]; then local -x BALLAST_CASES="$*"; fi
    [ -z "$entries" ] || stage "tests, $preset" tests "$preset" --tests-regex "^($entries)\$"
  done
}

run_matching_tests() {
  local preset FOUND_TESTS=""
  install_test_packages
  for preset in asan-ubsan release; do
    build "$preset" build.ninja >/dev/null # updates the list of tests
    run_selected "$preset" "$@"
  done
  [ -n "$FOUND_TESTS" ] || die "no test matches '$*'; ./dev test --list names them"
}

list_tests() {
  local preset
  install_test_packages >&2
  for preset in asan-ubsan release; do
    build "$preset" build.ninja >/dev/null
    "$PYTHON" scripts/select_tests.py "build/$preset" ""
  done | cut -d ' ' -f 1 | sort
}

run_tests() {
  local argument names=()
  export BALLAST_FULL=""
  for_developers
  for argument in "$@"; do
    case "$argument" in
      --full) BALLAST_FULL=1 ;;
      --list) list_tests; return ;;
      -* | "") die "test takes names of tests, --full or --list, not '$argument'" ;;
      *) names+=("$argument") ;;
    esac
  done
  begin_stages
  if [ "${#names[@]}" = 0 ]; then run_all_tests; else run_matching_tests "${names[@]}"; fi
  summary
}

# The programs that were linked since all unit tests last passed; all of them if a file that they read has changed.
run_changed_unit_tests() {
  local passed=build/asan-ubsan/passed names=".*"
  touch "$passed.new"
  if [ -f "$passed" ] && [ -z "$(find docs tests/{fuzz,scripts,unit} -type f -newer "$passed" ! -name '*.cc' ! -name '*.h')" ]; then
    names=$(find build/asan-ubsan/tests -maxdepth 1 -type f -executable -newer "$passed" -printf '%f\n' | paste -sd '|')
  fi
  if [ -n "$names" ]; then tests asan-ubsan --tests-regex "^($names)\$"; else say "no unit test is affected"; fi
  mv "$passed.new" "$passed"
}

check_programs() {
  required_stage "build ballastd" build release ballastd ballast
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
  in_background check_programs
  required_stage "build asan-ubsan" build asan-ubsan
  stage "unit tests" run_changed_unit_tests
  finish_background
  summary
}
