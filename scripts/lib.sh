# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Functions of ./dev that every subcommand needs. Sourced from the top of the tree.
BALLAST_TOP="$PWD"

say() {
  if [ -t 2 ]; then
    printf '\033[1m== %s\033[0m\n' "$*" >&2
  else
    printf '== %s\n' "$*" >&2
  fi
}
die() {
  printf 'dev: %s\n' "$*" >&2
  exit 1
}

. scripts/toolchain.sh

export PYTHONPATH="$BALLAST_TOP/tests/harness" PYTHONDONTWRITEBYTECODE=1

# Names of the programs that users run, as the CMake lists declare them; benchmarks are not among them.
programs() {
  sed -n 's/^ *ballast_binary(\([a-z0-9]*\)[ )].*/\1/p' {gateway,programs,programs/ballast*,services/*}/CMakeLists.txt
}

# install_node_modules [all]: the npm packages that build the console; with "all", also those that check it.
install_node_modules() {
  local stamp=console/node_modules/.installed-lock.json omit=(--omit=dev)
  install_current_tools
  if [ "${1:-}" = all ] || [ -d console/node_modules/typescript ]; then
    omit=(--include=dev)
    [ -d console/node_modules/typescript ] || rm -f "$stamp"
  fi
  cmp -s console/package-lock.json "$stamp" && return
  say "installing the console's npm packages"
  (cd console && npm ci --prefer-offline "${omit[@]}") >&2 || die "npm could not install the console's packages"
  cp console/package-lock.json "$stamp"
}

# install_toolchain [LIST...]: the compiler and the libraries, and these lists too.
install_toolchain() {
  local lists=(scripts/packages/build.txt "$@")
  [ "$DEBIAN_VERSION" != 13 ] || lists+=(scripts/packages/debian13.txt)
  [ "$(uname -m)" != x86_64 ] || lists+=(scripts/packages/amd64.txt)
  install_packages "${lists[@]}"
  install_current_tools
}

setup() {
  install_toolchain
  install_node_modules
}

# Compiler warnings are errors in every preset that is built after this call, and stay so.
for_developers() { export BALLAST_WERROR=ON; }

# configure PRESET: quick when nothing changed.
configure() {
  local preset="$1" directory="build/$1" log="build/configure-$1.log" arguments=()
  if [ ! -f "$directory/build.ninja" ] || [ CMakePresets.json -nt "$directory/build.ninja" ] ||
    [ "$(cat "$directory/toolchain" 2>/dev/null)" != "$TOOLCHAIN" ]; then
    arguments=(--fresh)
  elif [ -z "${BALLAST_WERROR:-}" ] || grep -qx "BALLAST_WERROR:BOOL=$BALLAST_WERROR" "$directory/CMakeCache.txt"; then
    return
  fi
  say "configuring $preset"
  mkdir -p build
  cmake "${arguments[@]}" --preset "$preset" "-DBALLAST_WERROR=${BALLAST_WERROR:-OFF}" "-DBALLAST_PYTHON=$PYTHON" \
    >"$log" 2>&1 || {
    cat "$log" >&2
    die "cmake failed"
  }
  echo "$TOOLCHAIN" >"$directory/toolchain"
}

# build PRESET [TARGET...]: quick when nothing changed.
build() {
  local preset="$1" presets
  shift
  presets=$(cmake --list-presets | sed -n 's/^ *"\([^"]*\)".*/\1/p')
  grep -qxF -e "$preset" <<<"$presets" || die "no preset '$preset'; there are: ${presets//$'\n'/ }"
  export CCACHE_SLOPPINESS="${CCACHE_SLOPPINESS:-pch_defines,time_macros}"
  export CCACHE_BASEDIR="$BALLAST_TOP" CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1 CCACHE_PCH_EXTSUM=1
  export CCACHE_IGNOREOPTIONS=-Werror # the first ./dev test reuses the objects of ./dev serve
  configure "$preset"
  # ninja would start two more: each may take a gigabyte, and no processor is left for them.
  export CMAKE_BUILD_PARALLEL_LEVEL="${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}"
  # Huge pages for the compilers' heaps, where the system gives them only to who asks.
  local -x GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864
  say "building $preset"
  cmake --build "build/$preset" --target "${@:-all}"
}
