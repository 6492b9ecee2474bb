# SPDX-License-Identifier: Apache-2.0
# One image for every program of Ballast: ballastd, shardctl, master, chunkserver, gateway, s3gateway and ballast.
#
#   ./dev image --compile     compiles them in the image; the same as: docker build --tag ballast .
#   ./dev image               takes them from build/release/bin on Debian 12, and compiles them in the image elsewhere
#
# Builds with Docker's classic builder and with BuildKit. Packages, and the source of C-Raft (cmake/raft.cmake), come
# from the mirror that the base image names and from conda-forge, at build time only; at run time nothing is fetched.
# BASE must be a Debian 12, whose libraries docker/runtime_packages.txt lists.
ARG BASE=debian:bookworm-slim
# A Debian 12 with micromamba, with which ./dev installs GCC, CMake and Node. Empty: BASE, for ready-made programs.
ARG BUILDER=mambaorg/micromamba:debian12-slim

FROM ${BUILDER:-$BASE} AS build
USER root
# "compile", or a folder of the build context that holds the programs ready-made, in bin/ and lib/.
ARG BINARIES=compile
SHELL ["/bin/bash", "-euo", "pipefail", "-c"]
WORKDIR /src
# What ./dev setup needs comes first: the packages, those of scripts/packages/build.txt, are a layer of their
# own, which a change of the sources leaves alone.
COPY dev ./
COPY scripts/ scripts/
COPY console/package.json console/package-lock.json console/.npmrc console/
RUN if [ "$BINARIES" = compile ]; then ./dev setup; fi
COPY . .
RUN if [ "$BINARIES" = compile ]; then \
      . scripts/lib.sh; \
      ./dev build release $(programs); \
      mkdir -p /programs/bin; \
      cp -r build/release/lib /programs; \
      for program in $(programs); do \
        strip -o "/programs/bin/$program" "build/release/bin/$program"; \
      done; \
    else \
      mv "$BINARIES" /programs; \
    fi

FROM ${BASE}
LABEL org.opencontainers.image.title="Ballast" \
      org.opencontainers.image.description="A distributed object store that keeps itself level" \
      org.opencontainers.image.licenses="Apache-2.0"
# ca-certificates is for `ballast import` from HTTPS.
# curl is for health checks: curl -f http://localhost:9000/minio/health/ready
COPY docker/runtime_packages.txt /tmp/
RUN apt-get update -q \
    && grep -v '^#' /tmp/runtime_packages.txt | DEBIAN_FRONTEND=noninteractive xargs \
       apt-get install -y -q --no-install-recommends ca-certificates curl \
    && rm -rf /var/lib/apt/lists/* /tmp/runtime_packages.txt \
    && useradd --uid 10001 --user-group --no-create-home --home-dir /data \
       --shell /usr/sbin/nologin ballast \
    && install -d -o ballast -g ballast -m 700 /data /credentials /credentials/client \
    && install -d -m 1777 /var/lib/ballast-host
COPY docker/entrypoint.sh /usr/local/bin/ballast-entrypoint
COPY docker/compat/ /usr/bin/
COPY --from=build /programs/ /usr/local/
USER ballast
WORKDIR /data
VOLUME /data
# shardctl, master, chunkserver, S3, console. Health of the first three: ballast health 127.0.0.1:PORT.
EXPOSE 7400 7500 7600 9000 9001
ENTRYPOINT ["ballast-entrypoint"]
CMD ["ballastd"]
