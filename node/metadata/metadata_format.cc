// SPDX-License-Identifier: Apache-2.0
#include "node/metadata/metadata_format.h"

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/disk_reserve.h"
#include "common/mirror/layout.h"
#include "common/raft/member_folder.h"
#include "node/addresses.h"
#include "services/master/server.h"
#include "services/shardctl/server.h"

namespace ballast::standalone {

absl::Status FormatMetadata(FileSystem& fs, const std::string& home, const std::string& address,
                            const security::StoredSecurity& joined) {
  const auto describe = [&](auto& options, const char* service, const std::string& own) {
    options.folder = JoinPath(home, service);
    options.join = joined.has_certificate();
    if (options.join) {
      options.node_id = joined.node_id;
      options.shards = joined.shard_count;
    }
    options.voters = {absl::StrCat(options.node_id, "=", own)};
  };
  // The shard controller is last: its folder says that all is there.
  master::Options master;
  describe(master, "master", PortBehind(address, kMasterPortOffset));
  master.cluster_id = master.join ? joined.cluster_id : MakeUuid();
  ASSIGN_OR_RETURN(const bool begun, fs.Exists(JoinPath(master.folder, "identity")));
  if (begun) {
    ASSIGN_OR_RETURN(const auto folder, MemberFolder::Open(fs, master.folder, "master"));
    if (master.join && folder->identity().cluster_id != master.cluster_id) {
      return absl::FailedPreconditionError(absl::StrCat(home, " belongs to another cluster"));
    }
    master.cluster_id = folder->identity().cluster_id;
  } else {
    RETURN_IF_ERROR(master::Format(fs, master));
  }
  shardctl::Options shardctl;
  describe(shardctl, "shardctl", address);
  shardctl.cluster_id = master.cluster_id;
  return shardctl::Format(fs, shardctl).status();
}

absl::StatusOr<std::unique_ptr<mirror::Mirror>> OpenMirror(FileSystem& fs, const Survey& survey) {
  return OpenMirror(fs, survey, /*accept_stale=*/false);
}

absl::StatusOr<std::unique_ptr<mirror::Mirror>> OpenMirror(FileSystem& fs, const Survey& survey,
                                                           bool accept_stale) {
  mirror::MirrorOptions options;
  options.accept_stale = accept_stale;
  options.seed = MakeSeed();
  options.metadata = survey.metadata;
  options.witness = survey.host_view.witness;
  for (const SurveyedDisk& disk : survey.disks) {
    if (disk.problem.ok()) options.disks.push_back(disk.path);
  }
  ASSIGN_OR_RETURN(std::unique_ptr<mirror::Mirror> mirror, mirror::Mirror::Open(fs, options));
  // An older release would write to one copy and leave no trace of that.
  for (const char* service : mirror::kServices) {
    const std::string directory = JoinPath(mirror->root(), service);
    DiskReserve reserve(mirror->file_system(), JoinPath(directory, "log/reserve"));
    RETURN_IF_ERROR(reserve.Spend(
        KiB(16), [&] { return MarkCurrentFormat(mirror->file_system(), directory); }));
  }
  return mirror;
}

absl::StatusOr<std::string> MoveLoneMember(FileSystem& fs, const std::string& folder,
                                           const char* service, const std::string& address) {
  ASSIGN_OR_RETURN(const auto member, MemberFolder::Open(fs, folder, service));
  const MemberIdentity& identity = member->identity();
  const std::string before = identity.address();
  if (address.empty() || address == before || identity.voters.size() > 1) {
    return before;
  }
  RETURN_IF_ERROR(ChangeVoters(fs, folder, identity, {{identity.node, address}}));
  return address;
}

}  // namespace ballast::standalone
