# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The share of the long cases that a run of ./dev test takes.
SHARES=tests/schedule/shares.txt

# select_share [NUMBER]: sets BALLAST_SHARE to that line of the table. Without a number, the committed tree decides, so
# that the share varies between commits, and a second run of a commit takes the same.
select_share() {
  local shares number="$1"
  mapfile -t shares < <(grep '^[a-z]' "$SHARES")
  [ -n "$number" ] || number=$(($({ git rev-parse 'HEAD^{tree}' || :; } 2>&1 | cksum | cut -d ' ' -f 1) % ${#shares[@]} + 1))
  [[ "$number" =~ ^[1-9][0-9]{0,3}$ && "$number" -le "${#shares[@]}" ]] ||
    die "--share takes a number from 1 to ${#shares[@]}, not '$number'"
  BALLAST_SHARE="${shares[number - 1]}"
  say "share $number of ${#shares[@]} of the long cases: $BALLAST_SHARE"
}

# runs_long PATTERN: whether this run has long cases of which the share's line says that.
runs_long() { [ -n "$BALLAST_FULL" ] || [[ "${BALLAST_SHARE:-}" =~ $1 ]]; }

# Fails if an entry has left out a long case, and the table does not name it.
check_shares() {
  local unnamed
  unnamed=$(comm -23 <(sed -n "\|^stage |d; s|\(_e2e\)\?: .*$NEEDS_FULL\$||p" "$BALLAST_SKIPPED" | sort -u) \
    <(sed '/^#/d; s/:[^ ]*//g' "$SHARES" | tr ' ' '\n' | sort -u))
  [ -z "$unnamed" ] || die "add these entries to $SHARES: ${unnamed//$'\n'/ }"
}
