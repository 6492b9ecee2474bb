# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The Node package in client/node. Its manifest is at the top, because npm installs only the top of a git repository.

# examples/node finds its dependencies among these too.
install_node_package_modules() {
  local stamp=node_modules/.installed-lock.json
  install_current_tools
  cmp -s package-lock.json "$stamp" && return
  say "installing the Node package's npm packages"
  npm ci --prefer-offline --include=dev >&2 || die "npm could not install the Node package's packages"
  cp package-lock.json "$stamp"
}

lint_node_package() {
  install_node_package_modules
  npm run --silent lint
}
