#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A linker launcher: takes gRPC, Protocol Buffers and Abseil from the archives beside their 50 shared libraries, which
# a program needs half of its start to load. Where the archives are missing or do not suffice, links as it was told.
set -euo pipefail
command=()
for word in "$@"; do
  case "${word##*/}" in
    libabsl_*.so* | libaddress_sorting.so* | libgpr.so* | libgrpc*.so* | libprotobuf.so* | libre2.so* | libupb*.so* | \
      libutf8_*.so*) word="${word%.so*}.a" ;;
    -labsl_* | -lre2 | -lutf8_*) word="-l:lib${word#-l}.a" ;;
  esac
  command+=("$word")
done
"${command[@]}" 2>/dev/null || exec "$@"
