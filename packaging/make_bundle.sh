#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs a finished build so that it needs nothing of the machine but its kernel.
# usage: make_bundle.sh BUILD_DIRECTORY PREFIX
#
#   bin/NAME                     the launcher, launcher.c
#   lib/ballast/                 every shared library, with glibc and its loader
#   lib/ballast/programs/NAME    the program
#   lib/ballast/loader/NAME      a link to the loader
#   lib/ballast/ballast          a link to bin/ballast: the console looks for it beside /proc/self/exe, the loader
set -euo pipefail
umask 022
# shellcheck source=packaging/build_facts.sh
. "$(dirname "$(readlink -f "$0")")/build_facts.sh"

# The machine's name service modules and preloaded libraries may need these parts of glibc, and the machine's own
# versions of them do not work with the bundled libc.
GLIBC_PARTS=(libanl.so.1 libdl.so.2 libnss_dns.so.2 libnss_files.so.2 libpthread.so.0 libresolv.so.2 librt.so.1
  libutil.so.1)

read_build "${1:?the build directory is missing}"
prefix="${2:?the prefix is missing}"
private="$prefix/lib/ballast"
launcher="$BUILD/packaging/launcher"
[ -e "$launcher" ] || fail "$launcher was not built; it needs the static C library"

install_runtime "$prefix"
mkdir -p "$private/loader"
mv "$prefix/bin" "$private/programs"

mapfile -t needed < <(needed_by "$private"/programs/*)
closure=$(library_closure "$LOADER" "${GLIBC_PARTS[@]}" "${needed[@]}")
mapfile -t libraries <<<"$closure"
for library in "${libraries[@]}"; do
  [ -e "$private/${library##*/}" ] || install -m 644 -t "$private" "$library" # the build's own C++ library stays
done
chmod 755 "$private/$LOADER"
found=$(library_owners "${libraries[@]##*/}")
mapfile -t packages <<<"$found"
copy_licenses "$prefix" "${packages[@]}"

install -D -m 755 "$launcher" "$prefix/bin/ballast"
ln -s ../../bin/ballast "$private/ballast"
for program in "$private"/programs/*; do
  name="${program##*/}"
  ln -s "../$LOADER" "$private/loader/$name"
  [ "$name" = ballast ] || ln "$prefix/bin/ballast" "$prefix/bin/$name"
done
