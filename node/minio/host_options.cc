// SPDX-License-Identifier: Apache-2.0
#include "node/minio/host_options.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/rpc/own_address.h"
#include "common/types/error.h"
#include "node/disks/disk_entries.h"
#include "node/minio/hosts.h"

namespace ballast::standalone {

bool HasDiskUrls(const Options& options) {
  return absl::c_any_of(options.store.disks, [](const std::string& disk) {
    return IsDiskUrl(disk) && !IsExistingDisk(disk);
  });
}

absl::Status ResolveMinioHosts(Options& options) {
  StoreOptions& store = options.store;
  JoinOptions& join = options.join;
  auto hosts = PlanMinioHosts(store.disks, options.s3.listen, store.address,
                              [](const std::string& host) { return IsOwnHost(host + ":0"); });
  if (!hosts.ok()) {
    // The name of a new pod is published only after its start.
    const auto has_own_name = [name = NodeNameOf({})](const std::string& host) {
      return host.substr(0, host.find('.')) == name;
    };
    const auto named = PlanMinioHosts(store.disks, options.s3.listen, store.address, has_own_name);
    if (!named.ok()) return hosts.status();
    hosts = named;
  }
  if (store.disks.front().starts_with("https") && options.s3.tls_certificate.empty()) {
    return InvalidArgument(
        "the disks' URLs use https, but there is no certificate; name its directory in "
        "--certs-dir");
  }
  store.disks = hosts->disks;
  if (hosts->peers.size() == 1) return absl::OkStatus();
  if (!join.peers.empty() || !join.token.empty() || join.bootstrap_alone) {
    return InvalidArgument(
        "the disks' URLs name the machines, so --peers, --join and --bootstrap-alone do not apply");
  }
  options.conversion.hosts = join.peers = hosts->peers;
  options.conversion.is_first_host = hosts->own == 0;
  store.address = hosts->peers[hosts->own];
  join.advice = "stop MinIO there, and start ballastd with the same URLs";
  if (!join.cluster_secret.empty()) return absl::OkStatus();
  if (!options.minio_root) {
    return InvalidArgument(
        "several machines need a shared secret: set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD, or "
        "--cluster-secret");
  }
  join.cluster_secret =
      absl::StrCat("root key of MinIO\n", options.first_key.id, "\n", options.first_key.secret);
  options.conversion.has_weak_secret = options.first_key.secret.size() < kClusterSecretBytesMin;
  options.notes.emplace_back(options.conversion.has_weak_secret
                                 ? "the root password is too short to admit further machines; to "
                                   "add or replace one, give all a --cluster-secret"
                                 : "as in MinIO, the root user and password admit machines to the "
                                   "cluster; --cluster-secret "
                                   "replaces them for that");
  return absl::OkStatus();
}

}  // namespace ballast::standalone
