# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# A stage of ./dev test --full: the Debian package on machines that boot systemd (tests/e2e/platforms/systemd).
. scripts/upgrade.sh

unpack_systemd_root() {
  local root=build/deps/systemd_root packages
  [ ! -d "$root" ] || return 0
  mapfile -t packages < <(debian_packages scripts/packages/systemd_root.txt)
  rm -rf "$root.new"
  packaging/unpack_debian.sh "$(dpkg --print-architecture)" build/deps/apt "$root.new" "${packages[@]}"
  mv "$root.new" "$root"
}

# Needs `watched` and `skipped` of test.sh.
run_systemd_tests() {
  local obstacle previous="${BALLAST_RELEASE_10_BIN:-}"
  obstacle=$("$PYTHON" -B -c 'import enclosure; print(enclosure.unavailable() or "")')
  [ "$TOOLCHAIN" = debian ] || obstacle="needs Debian's libraries"
  if [ -n "$obstacle" ]; then
    skipped "systemd: $obstacle"
    return
  fi
  unpack_systemd_root
  if [ -z "$previous" ]; then
    build_release 66f5f9d6 ballast ballastd
    previous="$BALLAST_TOP/build/releases/66f5f9d6/build/release/bin"
  fi
  BALLAST_RELEASE_10_BIN="$previous" watched systemd 1800 "$PYTHON" -B tests/e2e/platforms/systemd/service_test.py
}
