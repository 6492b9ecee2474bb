#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Unpacks packages of this machine's Debian release, and what they depend on, into a new directory. Works for any
# architecture and without root: no maintainer script runs, and apt has its own state below CACHE.
# dpkg-query --admindir DIRECTORY/var/lib/dpkg describes the result.
# usage: unpack_debian.sh ARCHITECTURE CACHE DIRECTORY PACKAGE...
set -euo pipefail
umask 022

architecture="$1" cache=$(realpath -m "$2/$1") root="$3"
shift 3

# This machine's Debian mirrors and network settings, without its hooks and other sources.
configure_apt() {
  local codename
  codename=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
  mkdir -p "$cache"/{lists/partial,archives/partial,empty}
  : >"$cache/status"
  # shellcheck disable=SC2016
  apt-get indextargets --format 'deb $(REPO_URI) $(CODENAME) main' 'Created-By: Packages' 'Origin: Debian' \
    'Component: main' | grep -E " $codename(-updates|-security)? main$" | sort -u >"$cache/sources.list" || {
    echo "apt knows no mirror of Debian $codename: run apt-get update" >&2
    exit 1
  }
  apt-config dump Acquire::http Acquire::https Acquire::Check-Date Acquire::Check-Valid-Until >"$cache/apt.conf"
  cat >>"$cache/apt.conf" <<TEXT
APT::Architecture "$architecture";
APT::Architectures { "$architecture"; };
APT::Install-Recommends "false";
APT::Sandbox::User "$(id -un)";
Acquire::Languages "none";
Acquire::Retries "3";
Dir::Cache "$cache";
Dir::State "$cache";
Dir::State::status "$cache/status";
Dir::Etc::main "$cache/status";
Dir::Etc::parts "$cache/empty";
Dir::Etc::preferencesparts "$cache/empty";
Dir::Etc::sourcelist "$cache/sources.list";
Dir::Etc::sourceparts "$cache/empty";
Dir::Etc::trusted "/usr/share/keyrings/debian-archive-keyring.gpg";
TEXT
  export APT_CONFIG="$cache/apt.conf"
}

# The file names of the packages and their dependencies. With an empty cache, apt lists all of them.
needed_files() {
  apt-get install -qq --print-uris -o "Dir::Cache::archives=$cache/empty" "$@" | cut -d ' ' -f 2
}

unpack() {
  local deb="$1" name
  # shellcheck disable=SC2016
  name=$(dpkg-deb --show --showformat '${Package}:${Architecture} ${Multi-Arch}' "$deb")
  if [ "${name#* }" = same ]; then name="${name% *}"; else name="${name%:*}"; fi
  dpkg-deb --fsys-tarfile "$deb" | tar -xv --no-same-owner --keep-directory-symlink -C "$root" |
    sed 's#^\./$#/.#; s#^\./#/#; s#/$##' >"$root/var/lib/dpkg/info/$name.list"
  { dpkg-deb --field "$deb" && printf 'Status: install ok installed\n\n'; } >>"$root/var/lib/dpkg/status"
}

# An absolute link would lead to this machine's files.
make_links_relative() {
  local link
  find "$root" -type l -lname '/*' | while read -r link; do
    ln -sfn "$(realpath -ms --relative-to="$(dirname "$link")" "$root$(readlink "$link")")" "$link"
  done
}

configure_apt
apt-get update -qq --error-on=any
apt-get install -qq --download-only "$@" >/dev/null
files=$(needed_files "$@")

mkdir "$root"
mkdir -p "$root"/usr/{bin,sbin,lib,lib64} "$root/var/lib/dpkg/info"
ln -s usr/{bin,sbin,lib,lib64} "$root"
echo 1 >"$root/var/lib/dpkg/info/format"
for file in $files; do
  unpack "$cache/archives/$file"
done
make_links_relative
