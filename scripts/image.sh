# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# ./dev image: the container image of docker-compose.yml, named $BALLAST_IMAGE (ballast).
IMAGE="${BALLAST_IMAGE:-ballast}"

# prebuilt_image FOLDER [ARGUMENTS OF docker build...]: from the programs in FOLDER, so that nothing is
# compiled. They must have been built for the Debian of the base image.
prebuilt_image() {
  local folder="$1" context program status=0
  shift
  context=$(mktemp -d)
  mkdir -p "$context/prebuilt/bin" "$context/console"
  [ ! -d "$folder/../lib" ] || cp -r "$folder/../lib" "$context/prebuilt"
  cp console/{package.json,package-lock.json,.npmrc} "$context/console"
  cp -r Dockerfile dev docker scripts "$context"
  for program in $(programs); do
    strip -o "$context/prebuilt/bin/$program" "$folder/$program" || status=1
  done
  [ "$status" = 0 ] &&
    docker build --build-arg BINARIES=prebuilt --build-arg BUILDER= --tag "$IMAGE" "$@" "$context" || status=1
  rm -rf "$context"
  [ "$status" = 0 ] || die "the image could not be built"
}

has_toolchain_of_image() { [ "$TOOLCHAIN" = debian ] && [ "$DEBIAN_VERSION" = 12 ]; }

# runs_in_image DIRECTORY: whether the image has the libraries of these programs, which this machine has built.
# CMake links a shared libraft where one is installed, as from Debian 12's backports.
runs_in_image() { has_toolchain_of_image && [[ "$(readelf --dynamic "$1/ballastd")" != *libraft.so* ]]; }

# run_image [--compile] [ARGUMENTS OF docker build...]
run_image() {
  command -v docker >/dev/null || die "docker is not installed (Debian's package is docker.io)"
  if [ "${1:-}" = --compile ]; then
    shift
  else
    if has_toolchain_of_image; then
      setup
      # shellcheck disable=SC2046
      build release $(programs)
    fi
    if runs_in_image build/release/bin; then
      prebuilt_image build/release/bin "$@"
      return
    fi
    say "this machine's libraries differ from those of the image (Debian 12): compiling in the image"
  fi
  docker build --tag "$IMAGE" "$@" .
}
