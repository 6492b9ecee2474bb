#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes the tarball and the .deb of a finished build, both from one bundle, and prints their paths.
# usage: make_packages.sh BUILD_DIRECTORY OUTPUT_DIRECTORY
set -euo pipefail
umask 022
# shellcheck source=packaging/build_facts.sh
. "$(dirname "$(readlink -f "$0")")/build_facts.sh"

read_build "${1:?the build directory is missing}"
mkdir -p "${2:?the output directory is missing}"
output=$(readlink -e "$2")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
name="ballast-$VERSION-linux-$PROCESSOR"

make_tarball() {
  tar -cf "$output/$name.tar.gz" --use-compress-program="gzip -n -$GZIP_LEVEL" --owner=0 --group=0 --sort=name \
    -C "$scratch" "$name"
  echo "$output/$name.tar.gz"
}

# Consumes the bundle.
make_deb() {
  local root="$scratch/debian" file="$output/ballast_${VERSION}_$ARCHITECTURE.deb"
  mkdir "$root"
  mv "$scratch/$name" "$root/usr"
  gzip -9n "$root"/usr/share/man/man1/*
  mv "$root"/usr/share/doc/ballast/{LICENSE,copyright}
  install -D -m 644 -t "$root/lib/systemd/system" "$PACKAGING/debian/ballast.service"
  install -D -m 644 -t "$root/etc/ballast" "$PACKAGING/debian/ballastd.conf"
  install -D -m 755 -t "$root/DEBIAN" "$PACKAGING"/debian/{postinst,prerm,postrm}
  echo /etc/ballast/ballastd.conf >"$root/DEBIAN/conffiles"
  sed -e "s#@VERSION@#$VERSION#" -e "s#@ARCHITECTURE@#$ARCHITECTURE#" -e "s#@SIZE@#$(du -sk "$root" | cut -f 1)#" \
    "$PACKAGING/debian/control.in" >"$root/DEBIAN/control"
  dpkg-deb --root-owner-group -Zgzip "-z$GZIP_LEVEL" --build "$root" "$file" >/dev/null
  echo "$file"
}

"$PACKAGING/make_bundle.sh" "$BUILD" "$scratch/$name"
make_tarball
make_deb
