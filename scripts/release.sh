# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# ./dev package and ./dev release.
APT_CACHE=build/deps/apt

# require_debian SUBCOMMAND
require_debian() {
  [ "$TOOLCHAIN" = debian ] || die "$1 bundles Debian's libraries, and this build uses conda-forge's. Run it on \
Debian 12 or 13, which may be a container, with BALLAST_TOOLCHAIN=debian"
}

# The architecture that is cross-compiled, which is also the name of its preset.
other_architecture() {
  case "$(dpkg --print-architecture)" in
    amd64) echo arm64 ;;
    arm64) echo amd64 ;;
    *) die "releases are built on x86-64 or arm64" ;;
  esac
}

# gRPC's CMake package checks that its plugins exist, although those of this machine are run.
sysroot_packages() {
  debian_packages scripts/packages/build.txt | grep -E -e '-dev$' -e '^protobuf-compiler'
  echo "libstdc++-$(/usr/bin/gcc -dumpversion)-dev"
}

# sysroot_stamp SYSROOT: changes when this machine's counterpart of one of its packages is upgraded.
# shellcheck disable=SC2016
sysroot_stamp() {
  sysroot_packages
  echo "GCC $GCC_VERSION"
  dpkg-query --admindir="$1/var/lib/dpkg" --show --showformat '${Package}\n' | xargs dpkg-query --show 2>/dev/null || true
}

# prepare_sysroot ARCHITECTURE
prepare_sysroot() {
  local sysroot="build/deps/sysroot-$1" packages platform=linux-64
  [ -f "$sysroot/stamp" ] && [ "$(cat "$sysroot/stamp")" = "$(sysroot_stamp "$sysroot")" ] && return
  say "unpacking Debian's libraries for $1"
  rm -rf "$sysroot" "build/$1" # upgraded headers may have older times, which ninja would not notice
  mapfile -t packages < <(sysroot_packages)
  packaging/unpack_debian.sh "$1" "$APT_CACHE" "$sysroot" "${packages[@]}"
  [ "$1" = amd64 ] || platform=linux-aarch64
  conda_program >/dev/null || die "the C++ library for $1 comes from conda-forge, which needs micromamba, mamba or conda"
  conda_install "$BALLAST_TOP/$sysroot/gcc" {libgcc,libstdcxx}"-devel_$platform=$GCC_VERSION"
  ln -sr "$sysroot"/usr/lib/*-linux-gnu/libatomic.so.1 "$(gcc_directory "$sysroot")/libatomic.so" # Abseil names it
  sysroot_stamp "$sysroot" >"$sysroot/stamp"
}

run_package() {
  [ $# = 0 ] || die "package takes no arguments"
  require_debian package
  setup
  build release installable
  say "packaging"
  rm -rf build/packages
  packaging/make_packages.sh build/release build/packages
}

make_release() {
  local other output=build/dist
  other=$(other_architecture)
  install_packages scripts/packages/release.txt
  setup
  prepare_sysroot "$other"
  build release installable
  build "$other" installable
  say "packaging"
  rm -rf "$output"
  packaging/make_packages.sh build/release "$output"
  packaging/make_packages.sh "build/$other" "$output"
  packaging/make_image.sh "$APT_CACHE" "$output" build/release "build/$other"
  (cd "$output" && sha256sum ballast* >SHA256SUMS)
  echo "$BALLAST_TOP/$output/SHA256SUMS"
}

run_release() {
  [ $# = 0 ] || die "release takes no arguments"
  require_debian release
  make_release
}
