# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# A stage of ./dev test --full: the Helm chart on a real Kubernetes of one node (tests/e2e/platforms/kubernetes).
. scripts/upgrade.sh

# None is installed on the machine, where containerd and nftables would start services.
install_kubernetes_tools() {
  install_from_conda kubernetes kubelet kubernetes-{server,node,client}=1.34 etcd coredns
  install_from_conda boto3 python boto3
  unpack kubernetes_node containerd runc containernetworking-plugins libseccomp2 \
    nftables libnftables1 libnftnl11 libjansson4 libedit2
  local root=build/deps/kubernetes_image packages
  [ ! -d "$root" ] || return 0
  mapfile -t packages < <(debian_packages packaging/image_packages.txt)
  rm -rf "$root.new"
  packaging/unpack_debian.sh "$(dpkg --print-architecture)" build/deps/apt "$root.new" "${packages[@]}"
  mv "$root.new" "$root"
}

# Needs `watched` and `skipped` of test.sh.
run_kubernetes_tests() {
  local reason="needs Debian's packages" test status=0
  [ "$TOOLCHAIN" != debian ] || reason=$("$PYTHON" -c 'import enclosure; print(enclosure.unavailable() or "")')
  if [ -n "$reason" ]; then
    skipped "Kubernetes: $reason"
    return
  fi
  install_kubernetes_tools
  [ -n "${BALLAST_PREVIOUS_BIN:-}" ] || build_release b38ab038 ballast ballastd
  for test in tests/e2e/platforms/kubernetes/*_test.py; do
    watched "kubernetes_$(basename "$test" .py)" 3600 "$PYTHON" -B "$test" || status=1
  done
  return "$status"
}
