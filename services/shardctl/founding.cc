// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/founding.h"

#include <map>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/raft/level_rules.h"
#include "common/raft/rpc/log_backup.h"
#include "common/security/crypto.h"
#include "common/security/security_directory.h"
#include "common/types/cluster/nodes.h"
#include "common/types/cluster/role.h"
#include "common/types/error.h"
#include "services/shardctl/authority_keys.h"
#include "services/shardctl/core/config_machine.h"
#include "services/shardctl/server.h"

namespace ballast::shardctl {
namespace {

constexpr SnapshotId kFoundingSnapshot = {2, 1};  // follows the entry that names the voters
// Nobody renews them in a deployment without an operator, such as that of the compose file.
constexpr uint64_t kFoundingUsersValidMs = kMsPerDay * 3650;

struct FirstHolder {
  Role role;
  std::string name;
};

// By their directories.
std::map<std::string, FirstHolder> ListFirstHolders(const Options& options, const std::string& out,
                                                    const std::vector<MasterEndpoint>& voters) {
  std::map<std::string, FirstHolder> holders;
  for (const MasterEndpoint& voter : voters) {
    const std::string directory =
        voter.node == NodeId(options.node_id)
            ? JoinPath(options.folder, security::kSecurityDirectoryName)
            : JoinPath(out, absl::StrCat("shardctl-", voter.node.value()));
    holders[directory] = {Role::kNode, "shardctl " + voter.address};
  }
  if (options.out.empty()) return holders;
  for (const Role role : {Role::kAdministrator, Role::kClient}) {
    holders[JoinPath(out, RoleName(role))] = {role, "shardctl format"};
  }
  return holders;
}

// `controller` has what all controllers store alike.
absl::StatusOr<security::StoredSecurity> AddFirstHolder(ClusterRecord& record,
                                                        const FirstHolder& holder,
                                                        const security::StoredSecurity& controller,
                                                        uint64_t now_ms) {
  const bool is_node = holder.role == Role::kNode;
  security::StoredSecurity stored = is_node ? controller : security::StoredSecurity();
  stored.credentials.key = security::GenerateKey();
  v1::IssueCertificateRequest request;
  ASSIGN_OR_RETURN(*request.mutable_public_key(), security::PublicKeyOf(stored.credentials.key));
  request.set_role(RoleName(holder.role));
  request.set_name(holder.name);
  request.set_with_administrator(is_node);
  ASSIGN_OR_RETURN(ClusterRecord::Principal* const principal,
                   AddPrincipal(record, request, MakeUuid()));
  ASSIGN_OR_RETURN(
      const v1::Certificates certificates,
      Certify(record, *principal, controller, is_node ? 0 : kFoundingUsersValidMs, now_ms));
  RETURN_IF_ERROR(security::AdoptCertificates(certificates, stored));
  return stored;
}

absl::Status FormatWithRecord(FileSystem& fs, const std::string& folder,
                              const MemberIdentity& identity, const ClusterRecord& record) {
  const ConfigMachine empty(identity.shard_count);
  const std::string name = empty.ImageNames().front();
  v1::shardctl_log::Image image;
  CHECK(image.ParseFromString(empty.TakeImage(name)));
  image.set_applied_index(kFoundingSnapshot.index);
  *image.mutable_cluster() = record;
  return FormatMemberFromImages(fs, folder, identity, kFoundingSnapshot, [&](ImageSink sink) {
    RETURN_IF_ERROR(sink(kLevelImageName, EncodeLevelRecord(kFeatureLevelBase)));
    return sink(name, image.SerializeAsString());
  });
}

}  // namespace

bool FoundsSecuredCluster(const Options& options) {
  if (!options.out.empty()) return true;
  const auto voters = ParseVoters(options.voters);
  // With a cluster id, one of several voters may replace a lost directory.
  return voters.ok() && !options.join && voters->front().node == NodeId(options.node_id) &&
         (options.cluster_id.empty() || voters->size() == 1) &&
         absl::c_any_of(*voters, [](const auto& one) { return !IsLoopbackAddress(one.address); });
}

absl::StatusOr<FoundedCluster> FoundSecuredCluster(FileSystem& fs, const Options& options) {
  ASSIGN_OR_RETURN(const std::vector<MasterEndpoint> voters, ParseVoters(options.voters));
  if (options.join || voters.front().node != NodeId(options.node_id)) {
    return InvalidArgument("--out is only for the first voter of a new cluster");
  }
  if (options.shards < 1 || options.shards > kShardsMax) {
    return InvalidArgument(absl::StrCat("a cluster must have 1 to ", kShardsMax, " shards"));
  }
  MemberIdentity alone;
  alone.service = "shardctl";
  alone.cluster_id = options.cluster_id.empty() ? MakeUuid() : options.cluster_id;
  alone.shard_count = options.shards;
  alone.node = voters.front().node;
  alone.voters = {voters.front()};

  const auto now_ms = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()));
  security::StoredSecurity controller;
  controller.sealing_key = security::RandomBytes(security::kSealingKeyBytes);
  controller.cluster_id = alone.cluster_id;
  controller.mode = v1::SECURITY_MODE_ENFORCED;
  ClusterRecord record;
  record.set_version(1);
  record.set_mode(controller.mode);
  record.set_certificate_lifetime_ms(kCertificateLifetimeDefaultMs);
  RETURN_IF_ERROR(AddFirstAuthority(record, controller, alone.cluster_id, now_ms));

  FoundedCluster founded = {.id = alone.cluster_id, .voter_credentials = {}};
  const std::string out =
      options.out.empty() ? JoinPath(options.folder, "credentials") : options.out;
  std::map<std::string, security::StoredSecurity> directories;
  for (const auto& [directory, holder] : ListFirstHolders(options, out, voters)) {
    const bool is_own = directory == JoinPath(options.folder, security::kSecurityDirectoryName);
    if (!options.out.empty() && !is_own &&
        !fs.List(directory).value_or(std::vector<std::string>()).empty()) {
      return absl::AlreadyExistsError(absl::StrCat("--out: ", directory, " is not empty"));
    }
    if (holder.role == Role::kNode && !is_own) founded.voter_credentials.push_back(directory);
    ASSIGN_OR_RETURN(directories[directory], AddFirstHolder(record, holder, controller, now_ms));
  }
  if (!options.out.empty()) RETURN_IF_ERROR(fs.CreateDir(out));
  RETURN_IF_ERROR(FormatWithRecord(fs, options.folder, alone, record));
  if (directories.size() > 1) {
    RETURN_IF_ERROR(fs.CreateDir(out));
    RETURN_IF_ERROR(fs.SyncDir(ParentPath(out)));
  }
  for (const auto& entry : directories) {
    ASSIGN_OR_RETURN(const auto store, security::SecurityStore::Open(fs, {entry.first}));
    RETURN_IF_ERROR(store->Update([&](security::StoredSecurity& next) { next = entry.second; }));
  }
  // The other voters are formatted empty, and copy the state from this one.
  if (voters.size() > 1) RETURN_IF_ERROR(Grow(fs, options));
  return founded;
}

}  // namespace ballast::shardctl
