# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Bash completion for Ballast's programs. They print the candidates; without any, it completes a file name.

_ballast() {
  local words candidates candidate
  # Unlike COMP_WORDS, these are not split at a colon. Reading removes their backslashes.
  # shellcheck disable=SC2162
  read -a words <<<"${COMP_LINE:0:COMP_POINT}."
  words[-1]=${words[-1]%.}
  mapfile -t candidates < <("$1" --complete "${words[@]:1}" 2>/dev/null)
  COMPREPLY=()
  for candidate in "${candidates[@]}"; do
    [[ $candidate != */ ]] || compopt -o nospace 2>/dev/null
    [[ $COMP_WORDBREAKS != *:* || ${words[-1]} != s3:* ]] || candidate=${candidate#s3:}
    printf -v candidate %q "$candidate"
    COMPREPLY+=("$candidate")
  done
}

complete -o default -F _ballast ballast ballastd chunkserver gateway master s3gateway shardctl
