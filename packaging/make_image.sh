#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes one OCI image archive from finished builds, one for each architecture, and prints its path. The image is
# the Dockerfile's last stage, made without running anything of the target architecture.
# usage: make_image.sh APT_CACHE OUTPUT_DIRECTORY BUILD_DIRECTORY...
set -euo pipefail
umask 022
# shellcheck source=packaging/build_facts.sh
. "$(dirname "$(readlink -f "$0")")/build_facts.sh"

cache="${1:?the cache directory is missing}"
output=$(readlink -e "${2:?the output directory is missing}")
shift 2
[ $# -gt 0 ] || fail "the build directory is missing"
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# What the packages' maintainer scripts and the Dockerfile's useradd would do.
configure_root() {
  local root="$1"
  { cat "$root/usr/share/base-passwd/passwd.master" && echo 'ballast:*:10001:10001::/data:/usr/sbin/nologin'; } \
    >"$root/etc/passwd"
  { cat "$root/usr/share/base-passwd/group.master" && echo 'ballast:*:10001:'; } >"$root/etc/group"
  cp "$root/usr/share/libc-bin/nsswitch.conf" "$root/etc"
  awk 1 "$root"/usr/share/ca-certificates/mozilla/*.crt >"$root/etc/ssl/certs/ca-certificates.crt"
  mkdir -m 700 "$root/data" "$root/credentials" "$root/credentials/client"
  install -d -m 1777 "$root/var/lib/ballast-host"
  chmod 1777 "$root/tmp" "$root/var/tmp"
  rm -rf "$root"/usr/share/{info,locale,man}
  find "$root/usr/share/doc" -type f ! -name copyright -delete
}

make_root() {
  local root="$1" prefix="$scratch/prefix" needed found packages
  install_runtime "$prefix"
  rm -r "$prefix"/share/{bash-completion,man,doc/ballast/docs}
  copy_licenses "$prefix" libstdc++6

  mapfile -t needed < <(needed_by "$prefix"/bin/*)
  found=$(library_owners "${needed[@]}")
  mapfile -t packages < <(grep -v '^#' "$PACKAGING/image_packages.txt" && echo "$found")
  "$PACKAGING/unpack_debian.sh" "$ARCHITECTURE" "$cache" "$root" "${packages[@]}"
  configure_root "$root"
  install -m 755 "$PACKAGING/../docker/entrypoint.sh" "$prefix/bin/ballast-entrypoint"
  install -m 755 "$PACKAGING"/../docker/compat/* "$root/usr/bin"
  mv -T "$prefix" "$root/usr/local"
}

roots=()
for directory in "$@"; do
  read_build "$directory"
  roots+=("$scratch/$ARCHITECTURE")
  make_root "${roots[-1]}"
done
file="$output/ballast-$VERSION-oci.tar"
"$(cached BALLAST_PYTHON)" -B "$PACKAGING/oci_archive.py" --dockerfile "$PACKAGING/../Dockerfile" --tag "$RELEASE" \
  --gzip-level "$GZIP_LEVEL" "$file" "${roots[@]}"
echo "$file"
