# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# A stage of ./dev test --full: makes a release, and tests its files (tests/e2e/install/release).
. scripts/release.sh

# None is installed on the machine: qemu's package would register itself with the kernel.
install_release_test_tools() {
  local qemu=(qemu-user-static)
  [ "$DEBIAN_VERSION" = 12 ] || qemu+=(qemu-user) # to which the former only links
  command -v qemu-aarch64-static >/dev/null || unpack qemu "${qemu[@]}"
  unpack umoci umoci
  install_from_conda skopeo skopeo skopeo
  install_from_conda actionlint actionlint actionlint
  local old_glibc="$BALLAST_TOP/build/deps/glibc-2.28"
  if [ ! -d "$old_glibc" ] && conda_program >/dev/null; then
    conda_install "$old_glibc" "sysroot_linux-$(uname -m | sed s/x86_64/64/)=2.28" || rm -rf "$old_glibc"
  fi
}

# Needs `watched` and `skipped` of test.sh. Installing scripts/packages/release.txt before the first build saves
# compiling the precompiled headers again.
run_release_tests() {
  if [ "$TOOLCHAIN" != debian ]; then
    skipped "the release files: need Debian's libraries"
    return
  fi
  local test status=0
  install_release_test_tools
  BALLAST_GZIP_LEVEL=1 make_release
  build "$(other_architecture)" emulated_tests
  for test in tests/e2e/install/release/*_test.py; do
    BALLAST_FULL=1 watched "release_$(basename "$test" .py)" 1800 "$PYTHON" -B "$test" || status=1
  done
  return "$status"
}
