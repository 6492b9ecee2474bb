#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes the .deb and the relocatable tarball from a finished build, and prints their paths.
# usage: make_packages.sh BUILD_DIRECTORY OUTPUT_DIRECTORY
set -euo pipefail
umask 022

here=$(dirname "$(readlink -f "$0")")
build=$(readlink -e "${1:?the build directory is missing}")
mkdir -p "${2:?the output directory is missing}"
output=$(readlink -e "$2")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# The commit's time makes apt treat a later build as an upgrade.
version=$("$build/bin/ballastd" --version | cut -d ' ' -f 2)
version+=$(TZ=UTC git -C "$here" log -1 --date=format-local:%Y%m%d%H%M%S --format=+git%cd 2>/dev/null || true)

install_runtime() {
  cmake --install "$build" --component runtime --strip --prefix "$1" >/dev/null
  mkdir -p "$1/share/doc/ballast/licenses"
}

make_deb() {
  local root="$scratch/debian/ballast" file
  file="$output/ballast_${version}_$(dpkg --print-architecture).deb"
  install_runtime "$root/usr"
  gzip -9n "$root"/usr/share/man/man1/*
  mv "$root"/usr/share/doc/ballast/{LICENSE,copyright}
  install -D -m 644 -t "$root/lib/systemd/system" "$here/debian/ballast.service"
  install -D -m 644 -t "$root/etc/ballast" "$here/debian/ballastd.conf"
  install -D -m 755 -t "$root/DEBIAN" "$here"/debian/{postinst,prerm,postrm}
  echo /etc/ballast/ballastd.conf >"$root/DEBIAN/conffiles"
  touch "$scratch/debian/control" # dpkg-shlibdeps requires one
  local libraries
  libraries=$(cd "$scratch" && dpkg-shlibdeps --warnings=0 -O "$root"/usr/bin/*)
  sed -e "s#@VERSION@#$version#" -e "s#@ARCHITECTURE@#$(dpkg --print-architecture)#" \
    -e "s#@SIZE@#$(du -sk "$root" | cut -f 1)#" -e "s#@LIBRARIES@#${libraries#shlibs:Depends=}#" \
    "$here/debian/control.in" >"$root/DEBIAN/control"
  dpkg-deb --root-owner-group -Zgzip -z6 --build "$root" "$file" >/dev/null
  echo "$file"
}

# Bundles every shared library except glibc's, with its license.
make_tarball() {
  local name root libraries package
  name="ballast-$version-linux-$(uname -m)"
  root="$scratch/$name"
  install_runtime "$root"
  mapfile -t libraries < <(ldd "$root"/bin/* | awk '$2 == "=>" { print $3 }' | sort -u |
    grep -vE '/lib(c|m|dl|rt|pthread|resolv)\.so')
  install -D -m 644 -t "$root/lib/ballast" "${libraries[@]}"
  dpkg-query -S "${libraries[@]/#/*}" | cut -d : -f 1 | sort -u | while read -r package; do
    cp "/usr/share/doc/$package/copyright" "$root/share/doc/ballast/licenses/$package"
  done
  # Unlike RUNPATH, RPATH also applies to the libraries' own dependencies.
  patchelf --force-rpath --set-rpath "\$ORIGIN/../lib/ballast" "$root"/bin/*
  tar -czf "$output/$name.tar.gz" --owner=0 --group=0 --sort=name -C "$scratch" "$name"
  echo "$output/$name.tar.gz"
}

make_deb
make_tarball
