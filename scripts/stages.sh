# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The stages of ./dev test and ./dev check, each timed. A failed build ends the run, and failed tests let the rest run.
REPORTS="$BALLAST_TOP/build/reports"
NEEDS_FULL=": needs ./dev test --full" # ends the line of a long case or stage that did not run
BLOCKED_BY="" # the required stage that failed
SELECTED_STAGES="" # those that --stage names, one on each line; none means all

begin_stages() {
  rm -rf "$REPORTS" && mkdir -p "$REPORTS"
  # tests/watchdog appends to these.
  export BALLAST_SKIPPED="$REPORTS/skipped.txt" BALLAST_TIMES="$REPORTS/times.txt"
  touch "$BALLAST_SKIPPED" "$BALLAST_TIMES" "$REPORTS/stages.txt"
}

# skipped TEXT: a line for the summary.
skipped() { printf '%s\n' "$1" >>"$BALLAST_SKIPPED"; }

# stage NAME COMMAND...: runs it, notes seconds and outcome. Never call it in a condition or before
# "||": bash would ignore errexit in the whole stage, and only its last command could fail it.
stage() {
  local name="$1" begin=$SECONDS
  shift
  STAGE_STATUS=0
  if [ -n "$BLOCKED_BY" ]; then
    skipped "stage '$name': '$BLOCKED_BY' failed"
    return
  fi
  set +e
  (
    set -e
    "$@"
  )
  STAGE_STATUS=$?
  set -e
  [ "$STAGE_STATUS" = 0 ] || name+=": FAILED"
  printf '%6d s  %s\n' $((SECONDS - begin)) "$name" >>"$REPORTS/stages.txt"
}

# A stage without which no later one can run.
required_stage() {
  stage "$@"
  [ "$STAGE_STATUS" = 0 ] || BLOCKED_BY="$1"
}

# A stage that --stage can name. If it names only others, this one is left out.
optional_stage() {
  if [ -z "$SELECTED_STAGES" ] || grep -qxF -e "$1" <<<"$SELECTED_STAGES"; then
    stage "$@"
  else
    skipped "stage '$1': not named by --stage"
  fi
}

# An optional stage that runs only with --full.
full_stage() {
  if [ -n "$BALLAST_FULL" ]; then
    optional_stage "$@"
  else
    skipped "stage '$1'$NEEDS_FULL"
  fi
}

# optional_stages_of FUNCTION: prints their names, and runs no stage.
# shellcheck disable=SC2317,SC2329 # FUNCTION calls these
optional_stages_of() (
  optional_stage() { printf '%s\n' "$1"; }
  full_stage() { optional_stage "$@"; }
  stage() { STAGE_STATUS=0; }
  in_background() { ("$@"); }
  finish_background() { :; }
  "$1"
)

# in_background COMMAND...: starts its stages beside those that follow. finish_background prints their output.
in_background() {
  set -m # a process group, so that an interruption can end all of it
  "$@" >"$REPORTS/background.log" 2>&1 </dev/null &
  BACKGROUND_PID=$!
  set +m
  trap 'kill -- "-$BACKGROUND_PID" 2>/dev/null' EXIT
}

finish_background() {
  local status=0
  wait "$BACKGROUND_PID" || status=$?
  trap - EXIT
  cat "$REPORTS/background.log"
  [ "$status" = 0 ] || echo "          background stages: FAILED" >>"$REPORTS/stages.txt"
}

summary() {
  local failed long="$REPORTS/long.txt"
  if [ -s "$BALLAST_TIMES" ]; then
    say "slowest tests (all are in ${BALLAST_TIMES#"$BALLAST_TOP/"})"
    sort -rn "$BALLAST_TIMES" | sed -n 1,10p >&2
  fi
  say "summary (${SECONDS} s in all)"
  cat "$REPORTS/stages.txt" >&2
  sed -i -e "\|$NEEDS_FULL\$|{w $long" -e 'd}' "$BALLAST_SKIPPED"
  [ ! -s "$long" ] || echo "    long  $(wc -l <"$long") cases and stages are left for other shares and --full" >&2
  sed 's/^/ skipped  /' "$BALLAST_SKIPPED" >&2
  failed=$(grep -c ': FAILED$' "$REPORTS/stages.txt") || true
  [ "$failed" = 0 ] || die "$failed of $(wc -l <"$REPORTS/stages.txt") stages failed"
  if [ -s "$BALLAST_SKIPPED" ] || [ -s "$long" ]; then
    printf 'all tests that ran passed; %d skipped\n' "$(wc -l <"$BALLAST_SKIPPED")" >&2
  else
    printf 'all tests passed\n' >&2
  fi
}
