# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# ./dev serve.

# run_serve CALLERS_DIRECTORY [ARGUMENTS OF ballastd...]
run_serve() {
  setup >&2
  build release ballastd ballast >&2
  cd "$1" || die "cannot return to $1"
  shift
  # Used unless the arguments or a config file name disks. Not below build/, which ./dev clean removes.
  if [ -z "${BALLASTD_DISKS:-}" ]; then
    export BALLASTD_DISKS="$BALLAST_TOP/data"
  fi
  [ $# -gt 0 ] || say "storing data in $BALLASTD_DISKS"
  say "Ctrl-C stops the store; the ballast command is in $BALLAST_TOP/build/release/bin"
  exec "$BALLAST_TOP/build/release/bin/ballastd" "$@"
}
