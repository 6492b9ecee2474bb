# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034
# What the packaging scripts need to know about a finished build, native or cross. Sourced.
PACKAGING=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
GZIP_LEVEL="${BALLAST_GZIP_LEVEL:-6}"

fail() {
  echo "${0##*/}: $*" >&2
  exit 1
}

cached() { sed -n "s/^$1:[A-Z]*=//p" "$BUILD/CMakeCache.txt"; }

# read_build DIRECTORY: sets the variables below, which the other functions use.
read_build() {
  BUILD=$(readlink -e "$1") || fail "$1 does not exist"
  SYSROOT=$(cached CMAKE_SYSROOT)
  LOADER=$(readelf --program-headers "$BUILD/bin/ballastd" | sed -n 's#.*interpreter: .*/\(.*\)]#\1#p')
  case "$LOADER" in
    ld-linux-x86-64.*) PROCESSOR=x86_64 ARCHITECTURE=amd64 ;;
    ld-linux-aarch64.*) PROCESSOR=aarch64 ARCHITECTURE=arm64 ;;
    *) fail "packages are made only for x86-64 and arm64 with glibc" ;;
  esac
  RELEASE=$(cached CMAKE_PROJECT_VERSION)
  # The commit's time makes apt treat a later build as an upgrade.
  VERSION=$RELEASE$(TZ=UTC git -C "$PACKAGING" log -1 --date=format-local:%Y%m%d%H%M%S --format=+git%cd \
    2>/dev/null || true)
}

# install_runtime PREFIX
install_runtime() { cmake --install "$BUILD" --component runtime --strip --prefix "$1" >/dev/null; }

query_packages() { LC_ALL=C dpkg-query --admindir="$SYSROOT/var/lib/dpkg" "$@"; }

# Of the output of --search.
package_names() { sed '/^diversion /d; s/: .*//' | sort -u; }

library_path() {
  local directory
  for directory in "$SYSROOT"{/usr,}"/lib/$PROCESSOR-linux-gnu"; do
    if [ -e "$directory/$1" ]; then
      echo "$directory/$1"
      return
    fi
  done
  fail "$1 is not a library of Debian; packages need a build with Debian's libraries"
}

needed_by() { readelf --dynamic "$@" | sed -n 's/.*(NEEDED).*\[\(.*\)]/\1/p' | sort -u; }

# library_closure NAME...: the paths of these libraries and of all that they need. Unlike ldd, it runs nothing.
library_closure() {
  local -A paths=()
  local pending=("$@") name added
  while :; do
    added=()
    for name in "${pending[@]}"; do
      [ -z "${paths[$name]:-}" ] || continue
      paths[$name]=$(library_path "$name") || return
      added+=("${paths[$name]}")
    done
    [ "${#added[@]}" -gt 0 ] || break
    mapfile -t pending < <(needed_by "${added[@]}")
  done
  printf '%s\n' "${paths[@]}"
}

# library_owners NAME...: dpkg knows each library by one of two paths. Patterns would take seconds.
library_owners() {
  local found name
  found=$(query_packages --search "${@/#//lib/$PROCESSOR-linux-gnu/}" "${@/#//usr/lib/$PROCESSOR-linux-gnu/}" \
    2>/dev/null) || true
  for name in "$@"; do
    [[ "$found"$'\n' = *"/$name"$'\n'* ]] || fail "no Debian package has $name"
  done
  package_names <<<"$found"
}

# copy_licenses PREFIX PACKAGE...: of these, and of the libraries that are compiled into the programs from headers.
# shellcheck disable=SC2016
copy_licenses() {
  local documents="$1/share/doc/ballast" headers package packages gcc
  # The library also names the older GCC that compiled the C library's start files.
  gcc=$(readelf --string-dump .comment "$BUILD/lib/ballast/libstdc++.so.6" 2>/dev/null |
    sed -n 's/.*GCC: ([^)]*) \([0-9.]*\).*/\1/p' | sort -V | tail -n 1) || true
  shift
  headers=$(query_packages --search /usr/include/{boost/version.hpp,nlohmann/json.hpp,xxhash.h} | package_names)
  mapfile -t packages < <(printf '%s\n' "$@" "$headers")
  mkdir -p "$documents/licenses"
  for package in "${packages[@]%:*}"; do
    cp "$SYSROOT/usr/share/doc/$package/copyright" "$documents/licenses/$package"
  done
  cp -rL /usr/share/common-licenses "$documents/licenses" # the texts that those files refer to
  {
    echo "# Unmodified Debian packages of which this release contains parts. Their licenses are in licenses/."
    echo "# For the source code, run 'apt-get source SOURCE=VERSION' on Debian, or see https://snapshot.debian.org."
    [ -z "$gcc" ] ||
      echo "# lib/ballast/libstdc++.so.6 is from GCC $gcc (https://gcc.gnu.org), with the license of libstdc++6."
    echo "# PACKAGE SOURCE=VERSION"
    query_packages --show --showformat '${Package} ${source:Package}=${source:Version}\n' "${packages[@]}"
  } >"$documents/SOURCES.txt"
}
