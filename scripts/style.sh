# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# ./dev fmt and ./dev lint.

# sources PATTERN...: tracked and new files, NUL-separated.
sources() { git ls-files -z --cached --others --exclude-standard -- "$@"; }

run_fmt() {
  install_packages scripts/packages/lint.txt
  local obstacle
  obstacle=$("$PYTHON" -B tests/lint/tool_versions.py clang-format)
  case "${1:-}" in
    "")
      if [ -n "$obstacle" ]; then
        say "clang-format: $obstacle; formatting only the changed files"
        changed_files | sed -zn '/\.\(cc\|h\|c\)$/p' | xargs -0 -r clang-format -i
      else
        sources '*.cc' '*.h' '*.c' | xargs -0 -P "$(nproc)" -n 20 clang-format -i
      fi
      ;;
    --check)
      if [ -n "$obstacle" ]; then
        say "clang-format: skipped: $obstacle"
        return
      fi
      sources '*.cc' '*.h' '*.c' | xargs -0 -P "$(nproc)" -n 20 clang-format --dry-run -Werror ||
        die "some files are not formatted: ./dev fmt"
      ;;
    *) die "fmt takes nothing or --check, not '$1'" ;;
  esac
}

# Headers that no source includes first, NUL-separated. Compiling each source alone checks the others.
unchecked_headers() {
  comm -z -23 <(sources '*.h' ':!:common/raft/log/craft_shim_internal.h' | sort -z) \
    <(sources '*.cc' | xargs -0 grep -h -m 1 '^#include' | cut -d '"' -f 2 | tr '\n' '\0' | sort -zu)
}

# Every header of ours compiles alone.
check_headers() {
  [ -f build/release/build.ninja ] || build release
  local flags=(-std=c++23 -Wno-cpp -fsyntax-only -Wall -Wextra -I. -isystem build/release/gen
    -isystem build/release/raft/raft-*/include -x c++)
  unchecked_headers |
    xargs -0 -P "$(nproc)" -I{} sh -c 'g++ "$@" {} 2>&1 | grep -v "pragma once in main file" |
      grep -E "error|warning" && { echo "not self-contained: {}"; exit 1; } || exit 0' sh "${flags[@]}"
}

# lint_files [FILE...]: all linters on these files, or on all that were added after release 0.2.
lint_files() {
  install_packages scripts/packages/lint.txt
  "$PYTHON" -B tests/lint/lint.py "$@"
}

# Files of release 0.2 are exempt from the linters, but not from the format.
check_older_files() {
  run_fmt --check
  shellcheck -x --exclude=SC2034,SC2119,SC2120 dev .ci/run scripts/*.sh docker/entrypoint.sh docker/compat/*
}

# Files that differ from the upstream branch, or without one from the last commit.
changed_files() {
  local base
  base=$(git merge-base HEAD '@{upstream}' 2>/dev/null) || base=HEAD
  git diff -z --name-only --diff-filter=d "$base" && git ls-files -z --others --exclude-standard
}

lint_changes() {
  local files
  git rev-parse HEAD >/dev/null || die "check needs a git clone to know what changed; use ./dev lint"
  mapfile -d '' -t files < <(changed_files)
  [ "${#files[@]}" -gt 0 ] || return 0
  "$PYTHON" tests/lint/lint.py --changed "${files[@]}"
  if [[ " ${files[*]}" = *" console/"* ]]; then lint_console; fi
  if [[ " ${files[*]}" = *" client/node/"* ]]; then lint_node_package; fi
}

run_lint() {
  case "$*" in
    "" | --all)
      setup
      "$PYTHON" tests/tidy/tidy_test.py --quiet
      lint_files
      . scripts/console.sh
      lint_console
      . scripts/node_package.sh
      lint_node_package
      [ $# = 0 ] || check_older_files
      ;;
    -*) die "lint takes file names or --all, not '$*'" ;;
    *)
      setup
      lint_files "$@"
      ;;
  esac
}
