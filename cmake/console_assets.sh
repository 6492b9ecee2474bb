#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# console_assets.sh SOURCE OUTPUT: bundles the web application, and writes a C file that embeds it for
# admin/console/console.cc. Without its npm packages, the only page says how to get them.
set -euo pipefail
source="$1" output="$2" files="$2.files"
rm -rf "$files" && mkdir -p "$files"
if [ -d "$source/node_modules" ]; then
  node "$source/build.mjs" "$files"
else
  echo "warning: building without the console's pages; run ./dev setup" >&2
  echo '<!doctype html><title>Ballast</title>This build has no console. Run ./dev build.' >"$files/index.html"
  for name in console.js pdf.js pdf_worker.js console.css favicon.svg; do echo >"$files/$name"; done
fi
cd "$files"
cat ./*.js console.css favicon.svg | sha256sum | cut -c1-32 | tr -d '\n' >etag
gzip --keep --no-name ./*.js console.css
for name in index.html favicon.svg {console,pdf,pdf_worker}.js{,.gz} console.css{,.gz} etag; do
  symbol="_binary_${name//./_}"
  cat <<TEXT
__asm__(".pushsection .rodata\n.global ${symbol}_start, ${symbol}_end\n"
        "${symbol}_start: .incbin \"$files/$name\"\n${symbol}_end:\n.popsection");
TEXT
done >"$output"
