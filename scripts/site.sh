# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# ./dev site: the manual as a searchable site. mkdocs.yml has its navigation, and site_hooks.py its checks.

# Builds build/site, and needs the programs for their --help. Fails on a broken link or anchor, and on a page of docs/
# that is missing from the navigation.
build_site() {
  install_packages scripts/packages/docs.txt
  NO_MKDOCS_2_WARNING=1 "$PYTHON" -B -m mkdocs build --strict
}

run_site() {
  [ $# = 0 ] || die "site takes no arguments"
  setup
  build release installable
  build_site
  say "open build/site/index.html; search needs a web server: python3 -m http.server --bind 127.0.0.1 -d build/site"
}
