# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Installs what only the tests need.
. scripts/image.sh

# Whether tests/e2e/containers/compose_test.py will start a container engine of its own.
needs_container_engine() {
  [ -n "$BALLAST_FULL" ] && has_toolchain_of_image && [ "$(id -u)" = 0 ] && ! docker info >/dev/null 2>&1
}

# Before any build: installing a package invalidates the precompiled headers.
install_test_packages() {
  local lists=(scripts/packages/{lint,test,browser,docs}.txt)
  [ -z "$BALLAST_FULL" ] || lists+=(scripts/packages/{full_test,release}.txt)
  if needs_container_engine; then lists+=(scripts/packages/container_engine.txt); fi
  install_toolchain "${lists[@]}"
}

# What tests/e2e/tools/s3_clients_test.py would otherwise skip.
install_node_clients() {
  local directory=build/deps/s3_clients
  cmp -s tests/e2e/tools/s3_clients.package.json "$directory/package.json" && return
  rm -rf "$directory" "$directory.new" && mkdir -p "$directory.new"
  cp tests/e2e/tools/s3_clients.package.json "$directory.new/package.json"
  if (cd "$directory.new" && npm install --no-audit --no-fund --prefer-offline); then
    mv "$directory.new" "$directory" # last: says that all is there
  else
    say "npm could not install its packages: skipping the S3 clients for Node"
  fi
}

# All of this stays in the clone, so it can run beside a build.
download_test_tools() {
  "$PYTHON" -m compileall -q tests/harness # tests write no bytecode, so each would compile these modules
  install_node_modules all
  install_node_clients
  install_node_package_modules
  command -v helm >/dev/null || install_from_conda helm helm kubernetes-helm
  install_from_conda vault vault vault
  if [ "$TOOLCHAIN" = debian ]; then # installed, these would start services
    local monitoring=(prometheus)
    [ "$DEBIAN_VERSION" = 12 ] || monitoring+=(promtool) # a package of its own since Debian 13
    unpack prometheus "${monitoring[@]}"
    unpack_server slapd slapd ldap-utils
    unpack_server rabbitmq rabbitmq-server
    unpack_server nftables nftables
    unpack docker-registry docker-registry
    if runs_long ldap_active_directory; then unpack_server samba samba-ad-dc samba-ad-provision; fi
    if needs_container_engine && ! command -v dockerd >/dev/null; then unpack docker docker.io containerd runc tini; fi
  fi
  if runs_long .; then install_from_conda minio minio minio-server minio-client; fi
  if runs_long minio_admin_clients; then install_from_conda minio_python python minio; fi
  if runs_long minio_differences_clients; then install_from_conda aws_clients aws awscli awscrt boto3 minio rclone; fi
  if runs_long tools_mc_tofu; then install_from_conda opentofu tofu opentofu terraform-provider-aws; fi
  if runs_long tools_delta; then install_from_conda deltalake python deltalake; fi
  if runs_long Garage; then install_from_conda garage garage garage; fi
  [ -z "$BALLAST_FULL" ] || install_from_conda seaweedfs weed seaweedfs
}
