// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/member.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/crc.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/ids.h"
#include "services/master/leader/objects/object_reads.h"

namespace ballast::master {
namespace {

constexpr absl::Duration kConfigurationRetry = absl::Milliseconds(500);
// As long as clients avoid a server that has failed.
constexpr absl::Duration kDoubtPeriod = absl::Seconds(30);

constexpr absl::string_view kMagic = "BLSTREG1";
constexpr size_t kCrcBytes = 4;

std::string SealOf(absl::string_view bytes) {
  const uint32_t crc = ComputeCrc32c(bytes).value;
  std::string seal;
  for (size_t i = 0; i < kCrcBytes; ++i) {
    seal.push_back(static_cast<char>(crc >> (8 * i)));
  }
  return seal;
}

}  // namespace

Member::Member(Executor& executor, Clock& clock, MasterMachine& machine, MemberOptions options)
    : executor_(executor),
      clock_(clock),
      machine_(machine),
      options_(std::move(options)),
      proposer_(executor, clock, machine),
      propose_configuration_(executor, [this] { ProposeConfiguration(); }) {}

// --- terms ---------------------------------------------------------------------------------------

void Member::Attach(ReplicatedLog* log) {
  if (log == nullptr) {
    EndTerm(NotReadyError("the master is stopping", absl::Milliseconds(500)));
  }
  proposer_.Attach(log);
}

void Member::OnRole(const ReplicatedLog::State& state, const std::string& leader) {
  proposer_.OnRole(state);
  leader_address_ = leader;
  const bool leads = state.role == ReplicatedLog::Role::kLeader;
  if (leader_ != nullptr && (!leads || leader_->term() != state.term)) {
    EndTerm(NotLeading());
  }
  if (leads && leader_ == nullptr) {
    leader_ = std::make_unique<Leader>(
        LeaderContext{executor_, clock_, machine_, proposer_, directory_, options_}, state.term);
    ProposeConfiguration();
  }
}

void Member::EndTerm(const absl::Status& why) {
  if (leader_ != nullptr) {
    leader_->End(why);
    leader_.reset();
  }
}

// --- from the shard controller -------------------------------------------------------------------

void Member::OnRegistry(const v1::Registry& registry) {
  if (directory_.Set(registry) && leader_ != nullptr) {
    leader_->OnRegistryChanged();
  }
}

void Member::OnConfiguration(const ShardConfig& configuration) {
  configurations_.push_back(configuration);
  ProposeConfiguration();
}

void Member::ProposeConfiguration() {
  while (!configurations_.empty() && configurations_.front().version <= machine_.config_version()) {
    configurations_.pop_front();
  }
  if (proposing_ || leader_ == nullptr || configurations_.empty()) {
    return;
  }
  const ShardConfig& next = configurations_.front();
  mlog::Command command;
  *command.mutable_apply_configuration() =
      machine_.MakeConfiguration(next.version, next.owners, next.cancelled);
  proposing_ = true;
  proposer_.Propose(
      std::move(command),
      life_.Guard([this, version = next.version](const absl::StatusOr<mlog::Result>& result) {
        proposing_ = false;
        if (machine_.config_version() >= version) {
          LogInfo("master.configuration_applied", {{"version", version.value()}});
          ProposeConfiguration();
          return;
        }
        LogWarning(
            "master.configuration_not_applied",
            {{"version", version.value()},
             {"error", result.ok() ? result->text() : std::string(result.status().message())}});
        propose_configuration_.After(kConfigurationRetry);
      }));
}

// --- from chunk servers --------------------------------------------------------------------------

uint64_t Member::OnStreamHeartbeat(uint64_t stream, HeartbeatSink& sink,
                                   std::shared_ptr<const v1::Heartbeat> heartbeat) {
  if (leader_ == nullptr) {
    sink.Close(NotLeading());
    return 0;
  }
  if (stream == 0) {
    stream = leader_->heartbeats.OnStreamBegan(&sink);
  }
  leader_->heartbeats.OnStreamHeartbeat(stream, std::move(heartbeat));
  return stream;
}

void Member::OnStreamEnded(uint64_t stream) {
  if (leader_ != nullptr) {
    leader_->heartbeats.OnStreamEnded(stream);
  }
}

void Member::OnUnaryHeartbeat(std::shared_ptr<const v1::Heartbeat> heartbeat,
                              HeartbeatHandler::UnaryDone done) {
  if (leader_ == nullptr) {
    done(NotLeading());
    return;
  }
  leader_->heartbeats.OnUnaryHeartbeat(std::move(heartbeat), std::move(done));
}

// --- PlacementView -------------------------------------------------------------------------------

absl::StatusOr<std::vector<Placement>> Member::PlaceChunks(const PlacementRequest& request) {
  if (leader_ == nullptr) {
    return NotLeading();
  }
  leader_->conversions.OnClientTransfer();
  return leader_->PlaceChunks(request);
}

std::vector<v1::ReplicaLocation> Member::ReadableReplicas(ChunkHandle handle,
                                                          const ChunkRecord& record) const {
  if (leader_ == nullptr) return {};
  leader_->conversions.OnClientTransfer();
  return leader_->ReadableReplicas(handle, record);
}

std::vector<Placement> Member::PlaceStripes(const PlacementRequest& request,
                                            ErasureProfile profile) {
  if (leader_ == nullptr) return {};
  leader_->conversions.OnClientTransfer();
  return leader_->PlaceStripes(request, profile);
}

v1::Compression Member::compression() const {
  return leader_ == nullptr ? PlacementView::compression()
                            : leader_->fleet.directory().settings().compression();
}

bool Member::MayLink() const {
  const ReplicatedLog* const log = leader_ == nullptr ? nullptr : leader_->proposer().log();
  return log != nullptr && log->state().feature_level >= kLinksLevel;
}

const ProtectionPolicy& Member::policy() const {
  return leader_ == nullptr ? PlacementView::policy() : leader_->conversions.policy();
}

absl::StatusOr<v1::Stripe> Member::FindStripe(ChunkHandle chunk, bool for_view) {
  if (leader_ == nullptr) return NotLeading();
  ASSIGN_OR_RETURN(const Shard* const shard, machine_.Serving(chunk.shard()));
  return DescribeForAssembler(shard->chunks(), chunk, for_view, *this);
}

bool Member::IsDoubted(ServerIndex server) const {
  if (leader_ == nullptr || leader_->fleet.liveness.state(server) != LivenessState::kAlive) {
    return true;
  }
  const auto doubt = doubted_until_.find(server);
  return doubt != doubted_until_.end() && clock_.SteadyNow() < doubt->second;
}

bool Member::AwaitsFirstHeartbeats() const {
  return leader_ == nullptr || leader_->AwaitsFirstHeartbeats();
}

bool Member::MaySeal(const ChunkWrite& write, absl::Span<const ServerIndex> servers) const {
  return leader_ != nullptr && leader_->safety.MaySeal(write, servers, leader_->Now());
}

bool Member::MaySealStripe(absl::Span<const ServerIndex> servers, StorageClass of) const {
  return leader_ != nullptr && leader_->safety.MaySealStripe(servers, policy(), of);
}

bool Member::DeleteIfLost(const ObjectRecord& object) const {
  return leader_ != nullptr && object.storage_class() != StorageClass::kStandard &&
         leader_->expendable.DeleteIfLost(*machine_.FindShard(machine_.ShardOf(object.key())),
                                          object);
}

PlacementView::Standing Member::StandingOf(ServerIndex server) const {
  if (leader_ == nullptr || !directory_.known()) return Standing::kUnheard;
  const LivenessState state = leader_->fleet.liveness.state(server);
  if (state == LivenessState::kUnknown) return Standing::kUnheard;
  return state == LivenessState::kDead ? Standing::kGone : Standing::kThere;
}

void Member::ReportBadReplica(ChunkHandle handle, absl::string_view server_id) {
  const v1::RegisteredServer* const server = directory_.FindById(server_id);
  const Shard* const shard = machine_.FindShard(handle.shard());
  if (leader_ == nullptr || server == nullptr || shard == nullptr) return;
  leader_->ReportBadReplica(StoredOf(handle), server_id);
  // The reader asks for the chunk's locations next, often before heartbeats show the fault.
  bool doubts = IsView(handle);
  if (shard->chunks().bundles().Of(handle.sequence()).has_value()) {
    // A reader with a list from before the bundle also reports the replicas that were trimmed.
    for (const auto& holder : ReadableReplicas(handle, *shard->chunks().Get(handle.sequence()))) {
      doubts |= holder.server_index() == server->server_index();
    }
  }
  if (doubts) {
    doubted_until_[ServerIndex(server->server_index())] = clock_.SteadyNow() + kDoubtPeriod;
  }
}

absl::Status WriteRegistryFile(FileSystem& fs, const std::string& path,
                               const v1::Registry& registry) {
  const std::string body = absl::StrCat(kMagic, registry.SerializeAsString());
  return WriteFileAtomically(fs, path, absl::StrCat(body, SealOf(body)));
}

absl::StatusOr<v1::Registry> ReadRegistryFile(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) {
    return absl::NotFoundError(absl::StrCat(path, " does not exist"));
  }
  ASSIGN_OR_RETURN(const std::string bytes, ReadFile(fs, path));
  const absl::string_view body =
      absl::string_view(bytes).substr(0, bytes.size() - std::min(bytes.size(), kCrcBytes));
  v1::Registry registry;
  if (!absl::StartsWith(body, kMagic) || SealOf(body) != bytes.substr(body.size()) ||
      !registry.ParseFromArray(body.data() + kMagic.size(),
                               static_cast<int>(body.size() - kMagic.size()))) {
    return absl::DataLossError(absl::StrCat(path, " is damaged"));
  }
  return registry;
}

}  // namespace ballast::master
