# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Bash completion for Ballast's programs. Subcommands and flags come from --help; anything else is a file name.

_ballast_subcommands() { sed -n '/^Subcommands.*:$/,/^$/s/^  \([a-z][^ ]*\).*/\1/p' <<<"$1"; }

_ballast() {
  local command=("$1") current="${COMP_WORDS[COMP_CWORD]}" help all word candidates is_value=
  COMPREPLY=()
  help=$("$1" --help 2>/dev/null) || return 0
  all=$help
  for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    if [[ -n $is_value ]]; then
      [[ $word == = ]] || is_value=
    elif [[ $word == --* && $all == *"$word "[[:upper:]][[:upper:]]* ]]; then
      is_value=yes
    elif _ballast_subcommands "$help" | grep -qxF -- "$word"; then
      command+=("$word")
      help=$("${command[@]}" --help 2>/dev/null)
      all+=$'\n'$help
    fi
  done
  [[ -z $is_value ]] || return 0
  if [[ $current == -* ]]; then
    candidates=$(sed -n 's/^  \(-.,\)\?\(--[a-z0-9-]*\).*/\2/p' <<<"$all" | sort -u)
  else
    candidates=$(_ballast_subcommands "$help")
  fi
  mapfile -t COMPREPLY < <(compgen -W "$candidates" -- "$current")
}

complete -o default -F _ballast ballast ballastd chunkserver gateway master s3gateway shardctl
