# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Checks and screenshots of the web console.

install_browser() {
  install_packages scripts/packages/browser.txt
  install_node_modules all
}

lint_console() {
  install_node_modules all
  (cd console && npm run --silent lint)
}

# In a network namespace if possible: the test of invitations opens ports, and skips itself outside of one.
test_console() {
  if ! command -v chromium-headless-shell chromium >/dev/null; then
    echo "[  OMITTED ] all cases: chromium is not installed"
    return
  fi
  local isolated=(unshare --net)
  [ "$(id -u)" = 0 ] || isolated+=(--map-root-user)
  isolated+=(sh -c 'ip link set lo up && exec "$@"' sh)
  if ! "${isolated[@]}" true 2>/dev/null; then
    echo "[  OMITTED ] the test of invitations: needs a network namespace"
    isolated=()
  fi
  [ -n "${BALLAST_FULL:-}" ] || echo "[  OMITTED ] the cases tagged @full: needs ./dev test --full"
  # The default is a directory in /tmp for each user id, and in the namespace every user has the id 0.
  local -x PWTEST_CACHE_DIR="$BALLAST_TOP/build/playwright"
  (cd console && "${isolated[@]}" npm run --silent test </dev/null)
}

run_screenshots() {
  [ $# = 0 ] || die "screenshots takes no arguments"
  setup
  install_browser
  install_packages scripts/packages/test.txt
  [ -n "${BALLAST_BIN:-}" ] || build release ballast ballastd
  exec "$PYTHON" -B scripts/screenshots.py docs/pictures
}
