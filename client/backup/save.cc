// SPDX-License-Identifier: Apache-2.0
#include "client/backup/save.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/master/retry_loop.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "protos/backup_service.pb.h"
#include "protos/cluster_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::backup {
namespace {

constexpr absl::Duration kCallTimeout = absl::Seconds(20);
constexpr absl::Duration kEndTimeout = absl::Seconds(2);
constexpr absl::Duration kKeepAliveInterval = absl::Minutes(1);
constexpr int kLostObjectsNamedMax = 500;  // the header has to fit into a record

using Fill = absl::FunctionRef<absl::Status(BackupWriter&)>;
// Writes one backup with the groups that Fill adds, and returns its size.
using Destination = absl::FunctionRef<absl::StatusOr<uint64_t>(const format::Header&, Fill)>;

// One try. UNAVAILABLE: another one may succeed.
class SaveAttempt {
 public:
  SaveAttempt(client::MasterApi& api, const SaveOptions& options) : api_(api), options_(options) {}
  ~SaveAttempt() {
    while (!exports_.empty()) EndFirstExport();
  }

  absl::StatusOr<SavedBackup> Run(Destination destination) {
    v1::GetClusterResponse cluster;
    RETURN_IF_ERROR(CallLeader(options_.controllers, v1::GetClusterRequest(), cluster).status());
    SavedBackup saved;
    saved.header.set_cluster_id(cluster.cluster_id());
    saved.header.set_shard_count(cluster.shard_count());
    saved.header.set_created_unix_ms(absl::ToUnixMillis(RealClock().WallNow()));
    // A rotation may end in between.
    RETURN_IF_ERROR(NameSealingKeys(saved.header));
    RETURN_IF_ERROR(BeginExports());
    RETURN_IF_ERROR(NameSealingKeys(saved.header));
    NameLostObjects(saved.header);
    const auto fill = [this](BackupWriter& writer) -> absl::Status {
      for (; !exports_.empty(); EndFirstExport()) {
        RETURN_IF_ERROR(CopyExport(exports_.begin()->second, writer));
      }
      return absl::OkStatus();
    };
    ASSIGN_OR_RETURN(saved.size_bytes, destination(saved.header, fill));
    return saved;
  }

 private:
  struct Export {
    std::string address;
    v1::BeginExportResponse begun;
    std::set<std::string> expected_images;
    uint64_t sequence = 1;
  };

  template <typename Request, typename Response>
  absl::Status Call(const std::string& address, const Request& request, Response& response) {
    absl::Status status =
        api_.Run(address, {std::min(kCallTimeout, options_.timeout), options_.cancel},
                 MakeCall<Request>(request, &response));
    if (status.ok() || absl::IsUnavailable(status)) return status;
    const bool transient =
        absl::IsNotFound(status) || client::OutcomeOf(status) != client::TryOutcome::kFinal;
    return transient ? absl::UnavailableError(status.message()) : status;
  }

  // Returns the address that responded.
  template <typename Request, typename Response>
  absl::StatusOr<std::string> CallLeader(std::vector<std::string> addresses, const Request& request,
                                         Response& response) {
    absl::Status status = absl::UnavailableError("no address is known");
    for (size_t i = 0; i < addresses.size() && absl::IsUnavailable(status); ++i) {
      status = Call(addresses[i], request, response);
      if (status.ok()) return addresses[i];
      const std::string leader = DetailOf(status).value_or(v1::ErrorDetail()).leader_address();
      if (!leader.empty() && !absl::c_linear_search(addresses, leader)) addresses.push_back(leader);
    }
    return status;
  }

  absl::Status NameSealingKeys(format::Header& header) {
    v1::GetRotationResponse keys;
    RETURN_IF_ERROR(CallLeader(options_.controllers, v1::GetRotationRequest(), keys).status());
    for (const std::string& id : keys.sealing_key_ids()) {
      if (!absl::c_linear_search(header.sealing_key_ids(), id)) header.add_sealing_key_ids(id);
    }
    return absl::OkStatus();
  }

  void NameLostObjects(format::Header& header) const {
    for (const auto& [group, source] : exports_) {
      header.set_lost_object_count(header.lost_object_count() + source.begun.lost_object_count());
      for (const std::string& name : source.begun.lost_objects()) {
        if (header.lost_objects_size() < kLostObjectsNamedMax) header.add_lost_objects(name);
      }
    }
  }

  absl::StatusOr<v1::Configuration> QuerySettled() {
    v1::QueryResponse cluster;
    RETURN_IF_ERROR(CallLeader(options_.controllers, v1::QueryRequest(), cluster).status());
    if (!cluster.has_configuration()) {
      return absl::FailedPreconditionError("no master group has joined the cluster yet");
    }
    if (!cluster.moving().empty()) {
      return absl::UnavailableError("shards are migrating between groups; see 'ballast shards'");
    }
    return cluster.configuration();
  }

  absl::Status BeginExport(uint32_t group, const std::vector<std::string>& addresses) {
    Export started;
    ASSIGN_OR_RETURN(started.address,
                     CallLeader(addresses, v1::BeginExportRequest(), started.begun));
    exports_[group] = started;
    if (started.begun.group_id() == group) return absl::OkStatus();
    return absl::UnavailableError(
        absl::StrCat(started.address, " is not a member of group ", group));
  }

  // One settled configuration before and after means that each shard is in exactly one export. The
  // controller comes last, so that its registry has every server that the masters refer to.
  absl::Status BeginExports() {
    ASSIGN_OR_RETURN(const v1::Configuration before, QuerySettled());
    for (const v1::GroupInfo& group : before.groups()) {
      std::vector<std::string> addresses;
      for (const v1::MasterAddress& member : group.masters()) addresses.push_back(member.address());
      RETURN_IF_ERROR(BeginExport(group.group_id(), addresses));
    }
    RETURN_IF_ERROR(BeginExport(0, options_.controllers));
    ASSIGN_OR_RETURN(const v1::Configuration after, QuerySettled());
    if (after.version() != before.version())
      return absl::UnavailableError("the configuration changed");
    uint32_t shard = 0;
    for (const uint32_t owner : before.shard_owner()) {
      exports_[owner].expected_images.insert(ImageNameOfShard(ShardId(shard++)));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<v1::ReadExportResponse> ReadPiece(const Export& source) {
    v1::ReadExportRequest request;
    request.set_export_id(source.begun.export_id());
    request.set_sequence(source.sequence);
    v1::ReadExportResponse piece;
    RETURN_IF_ERROR(Call(source.address, request, piece));
    if (ComputeCrc32c(piece.data()).value == piece.crc32c()) return piece;
    return absl::UnavailableError(absl::StrCat("checksum mismatch in data from ", source.address));
  }

  // Repeats the latest read of each export, so that those still waiting do not time out.
  absl::Status KeepAlive() {
    if (RealClock().SteadyNow() - kept_alive_ < kKeepAliveInterval) return absl::OkStatus();
    kept_alive_ = RealClock().SteadyNow();
    for (const auto& [group, source] : exports_) RETURN_IF_ERROR(ReadPiece(source).status());
    return absl::OkStatus();
  }

  absl::Status CopyExport(Export& source, BackupWriter& writer) {
    format::Group group;
    group.set_group_id(source.begun.group_id());
    group.set_applied_index(source.begun.applied_index());
    group.set_term(source.begun.term());
    group.set_node_id(source.begun.first_node_id());
    group.set_address(source.begun.first_address());
    group.set_feature_level(source.begun.feature_level());
    RETURN_IF_ERROR(writer.AddGroup(group));
    for (;; ++source.sequence) {
      ASSIGN_OR_RETURN(const v1::ReadExportResponse piece, ReadPiece(source));
      if (piece.image().empty()) break;
      source.expected_images.erase(piece.image());
      RETURN_IF_ERROR(writer.AddPiece(piece.image(), piece.data()));
      RETURN_IF_ERROR(KeepAlive());
    }
    if (source.expected_images.empty()) return absl::OkStatus();
    return absl::UnavailableError(
        absl::StrCat("group ", group.group_id(), " does not serve its shards yet"));
  }

  // Best effort, also after a cancellation: an export that is not ended times out.
  void EndFirstExport() {
    const Export& source = exports_.begin()->second;
    v1::EndExportRequest request;
    request.set_export_id(source.begun.export_id());
    v1::EndExportResponse response;
    api_.Run(source.address, {kEndTimeout, nullptr},
             MakeCall<v1::EndExportRequest>(request, &response))
        .IgnoreError();
    exports_.erase(exports_.begin());
  }

  client::MasterApi& api_;
  const SaveOptions& options_;
  std::map<uint32_t, Export> exports_;  // by group
  SteadyTime kept_alive_ = RealClock().SteadyNow();
};

absl::StatusOr<SavedBackup> SaveTo(client::MasterApi& api, const SaveOptions& options,
                                   Destination destination) {
  client::RetryEnvironment environment{client::RealPacer(), options.on_waiting, MakeSeed()};
  client::RetryLoop loop(environment, {.total = options.timeout}, options.cancel);
  while (true) {
    absl::StatusOr<SavedBackup> saved = SaveAttempt(api, options).Run(destination);
    if (!absl::IsUnavailable(saved.status())) return saved;
    if (!loop.AgainUnsent(saved.status())) return loop.Explain(saved.status());
  }
}

}  // namespace

absl::StatusOr<SavedBackup> SaveBackup(FileSystem& fs, client::MasterApi& api,
                                       const SaveOptions& options) {
  return SaveTo(api, options, [&](const format::Header& header, Fill fill) {
    return WriteBackupFile(fs, options.path, header, fill);
  });
}

absl::StatusOr<SavedBackup> SendBackup(client::MasterApi& api, const SaveOptions& options,
                                       const BackupWriter::Output& output) {
  return SaveTo(api, options, [&](const format::Header& header, Fill fill) {
    return BackupWriter::Write(output, header, fill);
  });
}

}  // namespace ballast::backup
