# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Where compilers, libraries and tools come from: Debian 12 and 13 have their own, and any other
# machine takes them from conda-forge into build/deps/conda, without root. Debian's GCC, CMake and Node are too old,
# so there they are those on PATH, or else conda-forge's. Sourced by lib.sh.
GCC_VERSION=16 CMAKE_VERSION=4.4 NODE_VERSION=26
GCC_PACKAGE="gxx=$GCC_VERSION" CMAKE_PACKAGE="cmake>=$CMAKE_VERSION" NODE_PACKAGE="nodejs=$NODE_VERSION"
CURRENT_TOOLS="$BALLAST_TOP/build/deps/current"
CONDA_ROOT="$BALLAST_TOP/build/deps/conda"
DEBIAN_VERSION=$(
  # shellcheck source=/dev/null
  . "${BALLAST_OS_RELEASE:-/etc/os-release}" 2>/dev/null && [ "${ID:-}" = debian ] && echo "${VERSION_ID:-}"
) || true

debian_packages() { awk '!/^#/ && NF { print $1 }' "$@"; }
conda_packages() { awk '!/^#/ { for (i = 2; i <= NF; ++i) if ($i != "-") print $i }' "$@"; }

# missing_debian_packages LIST...
missing_debian_packages() {
  comm -23 <(debian_packages "$@" | sort -u) \
    <(dpkg-query -W -f '${db:Status-Abbrev} ${Package}\n' 2>/dev/null | awk '$1=="ii"{print $2}' | sort)
}

may_become_root() {
  [ "$(id -u)" = 0 ] ||
    { command -v sudo >/dev/null && { sudo -n true 2>/dev/null || id -nG | grep -qw sudo; }; }
}

choose_toolchain() {
  if [ -d "$CONDA_ROOT/conda-meta" ] || [[ ! "$DEBIAN_VERSION" =~ ^1[23]$ ]]; then
    echo conda
  elif [ -z "$(missing_debian_packages scripts/packages/build.txt)" ] || may_become_root; then
    echo debian
  else
    echo conda
  fi
}

TOOLCHAIN="${BALLAST_TOOLCHAIN:-$(choose_toolchain)}"
# shellcheck disable=SC2034 # PYTHON is for the other scripts
case "$TOOLCHAIN" in
  debian)
    PYTHON=/usr/bin/python3 # the interpreter that Debian's modules are installed for
    export PATH="$CURRENT_TOOLS/links:$PATH"
    ;;
  conda)
    PYTHON="$CONDA_ROOT/bin/python3"
    export PATH="$CONDA_ROOT/bin:$PATH" CMAKE_PREFIX_PATH="$CONDA_ROOT" PKG_CONFIG_LIBDIR="$CONDA_ROOT/lib/pkgconfig:$CONDA_ROOT/share/pkgconfig"
    export CXXFLAGS="-isystem $CONDA_ROOT/include" LDFLAGS="-L$CONDA_ROOT/lib -Wl,-rpath,$CONDA_ROOT/lib"
    export BUILD_SMALL_LIBRARIES=ON
    ;;
  *) die "BALLAST_TOOLCHAIN must be debian or conda, not '$TOOLCHAIN'" ;;
esac

# Runs apt-get as root, with sudo if need be.
apt() {
  if [ "$(id -u)" = 0 ]; then
    DEBIAN_FRONTEND=noninteractive apt-get "$@"
  else
    sudo DEBIAN_FRONTEND=noninteractive apt-get "$@"
  fi
}

install_debian_packages() {
  local missing
  mapfile -t missing < <(missing_debian_packages "$@")
  [ "${#missing[@]}" -gt 0 ] || return 0
  may_become_root || die "packages are missing. As root, run: apt-get install ${missing[*]}
Or take everything from conda-forge, which needs no root: export BALLAST_TOOLCHAIN=conda"
  say "installing Debian packages: ${missing[*]}"
  apt update -q
  apt install -y -q --no-install-recommends "${missing[@]}"
}

conda_program() { command -v micromamba || command -v mamba || command -v conda; }

# conda_install PREFIX PACKAGE...
conda_install() {
  local prefix="$1" subcommand=create
  shift
  [ ! -d "$prefix/conda-meta" ] || subcommand=install
  "$(conda_program)" "$subcommand" --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "$@" >&2
}

explain_conda() {
  cat <<TEXT
./dev takes the compiler and libraries for this machine from conda-forge, and needs micromamba, mamba or conda on PATH.
Install one of them (no root is needed; see https://mamba.readthedocs.io), and run this command again.

To use your distribution's packages instead, install GCC $GCC_VERSION, CMake $CMAKE_VERSION, Node $NODE_VERSION and its counterparts of these
Debian packages, and run 'cmake -B build && cmake --build build':

$(debian_packages scripts/packages/build.txt | xargs | fold -s -w 116 | sed 's/^/  /')
TEXT
}

# install_conda_packages LIST...: also GCC, CMake and Node.
install_conda_packages() {
  local installed="$CONDA_ROOT/conda-meta/ballast-packages.txt" missing
  mapfile -t missing < <(printf '%s\n' "$GCC_PACKAGE" "$CMAKE_PACKAGE" "$NODE_PACKAGE" | sort -u - <(conda_packages "$@") |
    comm -23 - <(sort "$installed" 2>/dev/null))
  [ "${#missing[@]}" -gt 0 ] || return 0
  conda_program >/dev/null || die "$(explain_conda)"
  say "installing from conda-forge: ${missing[*]}"
  # The oldest C library that is supported, so that the programs run on this machine whichever it has.
  conda_install "$CONDA_ROOT" "sysroot_linux-$(uname -m | sed s/x86_64/64/)=2.28" "${missing[@]}" ||
    die "the packages could not be installed"
  printf '%s\n' "${missing[@]}" >>"$installed"
}

# is_at_least VERSION COMMAND...: whether the first version that the command prints is that one or a later one.
is_at_least() {
  local found
  found=$("${@:2}" 2>/dev/null | grep -oEm 1 '[0-9]+(\.[0-9]+)*') && printf '%s\n' "$1" "$found" | sort -CV
}

# install_current NAME PACKAGE [PROGRAM...]: only these programs get onto PATH, so that Debian's others stay in use.
install_current() {
  local prefix="$CURRENT_TOOLS/$1" program
  conda_program >/dev/null || die "this needs GCC $GCC_VERSION, CMake $CMAKE_VERSION and Node $NODE_VERSION, and \
$1 is missing or older. Put it on PATH, or micromamba, mamba or conda, with which ./dev installs it."
  say "installing from conda-forge: $2"
  conda_install "$prefix" "$2" || die "$2 could not be installed"
  mkdir -p "$CURRENT_TOOLS/links"
  for program in "${@:3}"; do ln -sfr "$prefix/bin/$program" "$CURRENT_TOOLS/links/$program"; done
  hash -r
}

# conda-forge's is not on PATH, because it does not find Debian's libraries. Only its C++ library is used.
current_gxx() { command -v "$CURRENT_TOOLS/GCC/bin/g++" || echo g++; }

install_current_tools() {
  if [ "$TOOLCHAIN" = conda ]; then
    install_conda_packages /dev/null
    return
  fi
  is_at_least "$GCC_VERSION" "$(current_gxx)" -dumpversion || install_current GCC "$GCC_PACKAGE"
  is_at_least "$CMAKE_VERSION" cmake --version || install_current CMake "$CMAKE_PACKAGE" cmake ctest
  is_at_least "$NODE_VERSION" node --version || install_current Node "$NODE_PACKAGE" node npm npx
}

# gcc_directory SYSROOT: where clang finds the C++ library. SYSROOT is empty for a native build.
gcc_directory() {
  local library
  library=$(compgen -G "$1/gcc/lib/gcc/*/*/libgcc.a") ||
    library=$("$(current_gxx)" -print-libgcc-file-name)
  dirname "$(readlink -f "$library")"
}

# install_packages LIST...: what is missing of these files of scripts/packages.
install_packages() { "install_${TOOLCHAIN}_packages" "$@"; }

# install_from_conda DIRECTORY PROGRAM PACKAGE...: into build/deps/DIRECTORY, for programs that Debian lacks.
# Their tests skip themselves without them.
install_from_conda() {
  local prefix="$BALLAST_TOP/build/deps/$1" program="$2"
  shift 2
  if [ -x "$prefix/bin/$program" ]; then
    return
  fi
  if ! conda_program >/dev/null; then
    say "neither $program nor micromamba is installed: skipping the tests that need $program"
  elif ! conda_install "$prefix" "$@"; then
    rm -rf "$prefix"
    say "conda-forge's $* could not be installed: skipping the tests that need $program"
  fi
}

# unpack DIRECTORY PACKAGE...: of Debian, to build/deps/DIRECTORY, without installing them.
unpack() {
  local directory="build/deps/$1"
  shift
  [ -d "$directory/usr" ] && return
  [ -n "$DEBIAN_VERSION" ] || die "this needs Debian, for its packages $*"
  say "unpacking $*"
  rm -rf "$directory.new" && mkdir -p "$directory.new"
  (cd "$directory.new" && apt-get -q download "$@" && for one in *.deb; do dpkg -x "$one" . || exit 1; done) >&2 ||
    die "$* could not be downloaded"
  mv "$directory.new" "$directory" # last: says that all is there
}

# unpack_server DIRECTORY PACKAGE...: like unpack, with the dependencies that this machine lacks.
unpack_server() {
  local directory="$1" packages
  shift
  [ -d "build/deps/$directory/usr" ] && return
  mapfile -t packages < <({
    printf '%s\n' "$@"
    apt-get install --simulate --no-install-recommends "$@" | awk '$1 == "Inst" { print $2 }'
  } | sort -u)
  unpack "$directory" "${packages[@]}"
}
