// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/config_machine.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/nodes.h"
#include "common/types/cluster/server_place.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "protos/common.pb.h"
#include "services/shardctl/core/cluster_rules.h"
#include "services/shardctl/core/command.h"
#include "services/shardctl/core/protections.h"
#include "services/shardctl/core/rotation_rules.h"

namespace ballast::shardctl {
namespace {

// Cluster settings: their defaults and the ranges that shardctl_service.proto states. Pure.

constexpr uint32_t kDayMs = 24 * 60 * 60 * 1000;

absl::Status InRange(absl::string_view name, uint32_t value, uint32_t low, uint32_t high) {
  if (value < low || value > high) {
    return InvalidArgument(absl::StrCat(name, " is ", low, " to ", high, ", not ", value));
  }
  return absl::OkStatus();
}

// What a new cluster has.
v1::shardctl_log::Settings DefaultSettings() {
  v1::shardctl_log::Settings settings;
  settings.set_default_replicas(kReplicasDefault);
  settings.set_min_replicas(kMinReplicasDefault);
  settings.set_inline_bytes(kInlineBytesDefault);
  settings.set_heartbeat_interval_ms(5'000);
  settings.set_draft_expiry_ms(3'600'000);
  settings.set_grace_ms(600'000);
  settings.set_session_idle_ms(3'600'000);
  settings.set_repair_server_mbps(kRepairServerMbpsDefault);
  settings.set_rebalance_server_mbps(kRebalanceServerMbpsDefault);
  settings.set_rebalance_auto(1);
  settings.set_scrub_days(kScrubDaysDefault);
  return settings;
}

// OK if every field is in its range and min_replicas <= default_replicas; otherwise
// INVALID_ARGUMENT, naming the field and its range.
absl::Status ValidateSettings(const v1::shardctl_log::Settings& settings) {
  RETURN_IF_ERROR(InRange("default_replicas", settings.default_replicas(), 1, kReplicasMax));
  RETURN_IF_ERROR(InRange("min_replicas", settings.min_replicas(), 1, kReplicasMax));
  if (settings.min_replicas() > settings.default_replicas()) {
    return InvalidArgument(absl::StrCat("min_replicas (", settings.min_replicas(),
                                        ") is at most default_replicas (",
                                        settings.default_replicas(), ")"));
  }
  RETURN_IF_ERROR(InRange("inline_bytes", settings.inline_bytes(), 0, kInlineBytesMax));
  RETURN_IF_ERROR(InRange("heartbeat_interval_ms", settings.heartbeat_interval_ms(), 100, 60'000));
  RETURN_IF_ERROR(InRange("draft_expiry_ms", settings.draft_expiry_ms(), 1000, kDayMs));
  RETURN_IF_ERROR(InRange("grace_ms", settings.grace_ms(), 0, kDayMs));
  RETURN_IF_ERROR(InRange("session_idle_ms", settings.session_idle_ms(), 1000, kDayMs));
  RETURN_IF_ERROR(InRange("repair_server_mbps", settings.repair_server_mbps(), 0, kMbpsMax));
  RETURN_IF_ERROR(InRange("repair_total_mbps", settings.repair_total_mbps(), 0, kMbpsMax));
  RETURN_IF_ERROR(InRange("rebalance_server_mbps", settings.rebalance_server_mbps(), 0, kMbpsMax));
  RETURN_IF_ERROR(InRange("rebalance_total_mbps", settings.rebalance_total_mbps(), 0, kMbpsMax));
  RETURN_IF_ERROR(InRange("rebalance_auto", settings.rebalance_auto(), 1, 2));
  RETURN_IF_ERROR(InRange("master_groups", settings.master_groups(), 0, kFixedGroupsMax));
  RETURN_IF_ERROR(InRange("compression", settings.compression(), 0, v1::COMPRESSION_ON));
  RETURN_IF_ERROR(ValidateProtections(settings));
  return InRange("scrub_days", settings.scrub_days(), 1, 365);
}

// `settings` with the fields that `update` names replaced; not validated.
v1::shardctl_log::Settings MergeSettings(const v1::shardctl_log::Settings& settings,
                                         const v1::shardctl_log::Command::UpdateSettings& update) {
  v1::shardctl_log::Settings merged = settings;
  CopyNumericSettings(update, merged);
  if (update.compression() != 0) merged.set_compression(update.compression());
  MergeProtections(update, merged);
  // A cluster older than these settings.
  if (merged.rebalance_auto() == 0) merged.set_rebalance_auto(1);
  if (merged.scrub_days() == 0) merged.set_scrub_days(kScrubDaysDefault);
  return merged;
}

constexpr char kImageName[] = "controller";
constexpr uint32_t kImageFormat = 1;

absl::Status Broken(absl::string_view what) {
  return absl::DataLossError(absl::StrCat("shardctl image: ", what));
}

absl::Status NotRegistered(absl::string_view server_id) {
  return MakeError(v1::REASON_UNKNOWN_SERVER,
                   absl::StrCat("no server ", server_id, " is registered"));
}

// A server's part of a message: its fields are those of v1::RegisteredServer.
size_t BytesOf(const log::Server& server) {
  constexpr size_t kFrameBytesMax = 4;
  return server.ByteSizeLong() + kFrameBytesMax;
}

// What of `a` and `b` a registration sets, equal?
template <typename A, typename B>
bool SameFacts(const A& a, const B& b) {
  return a.address() == b.address() && a.zone() == b.zone() && a.name() == b.name() &&
         a.no_placement() == b.no_placement();
}

}  // namespace

ConfigMachine::ConfigMachine(uint32_t shard_count)
    : shard_count_(shard_count), configs_(shard_count) {
  CHECK_GE(shard_count, 1u);
  CHECK_LE(shard_count, kShardsMax);
  Reset();
}

void ConfigMachine::Reset() {
  applied_ = RaftIndex(0);
  configs_.Clear();
  registry_version_ = 1;
  servers_.clear();
  index_of_.clear();
  next_server_index_ = 1;
  servers_bytes_ = 0;
  settings_ = DefaultSettings();
  pools_.Clear();
  cluster_.Clear();
}

absl::StatusOr<FeatureLevel> ConfigMachine::RequiredLevel(absl::string_view command) const {
  if (command.empty()) {
    return InvalidArgument("a command without an operation");
  }
  return LogSchema().RequiredLevel(command);
}

absl::Status ConfigMachine::ApplyCommand(RaftIndex index, const Command& command) {
  switch (command.op_case()) {
    case Command::kJoin:
      RETURN_IF_ERROR(CheckMayJoin(cluster_.layout(), command.join().group().group_id(),
                                   FindConfig(current_version())));
      return configs_.Apply(command.join());
    case Command::kLeave:
      return configs_.Apply(command.leave());
    case Command::kMove:
      return configs_.Apply(command.move());
    case Command::kSetWeight:
      return configs_.Apply(command.set_weight());
    case Command::kCancel:
      return configs_.Apply(command.cancel());
    case Command::kFinishMigrations:
      return configs_.Apply(command.finish_migrations());
    case Command::kRegisterServer:
      return ApplyRegister(command.register_server());
    case Command::kSetState:
      return ApplySetState(command.set_state());
    case Command::kSetLabel:
      return ApplySetLabel(command.set_label());
    case Command::kUpdateSettings:
      return ApplyUpdateSettings(command.update_settings());
    case Command::kCreatePool:
      return pools_.Apply(command.create_pool());
    case Command::kDeletePool:
      return pools_.Apply(command.delete_pool());
    case Command::kPutPoolServer:
      return pools_.Apply(command.put_pool_server());
    case Command::kRemovePoolServer:
      return pools_.Apply(command.remove_pool_server());
    case Command::kPutCluster:
      return ApplyPutCluster(command.put_cluster());
    case Command::kClaimKey:
      ApplyClaim(cluster_, command.claim_key());
      break;
    case Command::OP_NOT_SET:
      CHECK(false) << "a command at index " << index << " that this version does not know";
  }
  return absl::OkStatus();
}

std::string ConfigMachine::Apply(RaftIndex index, absl::string_view bytes) {
  if (index <= applied_) {
    return {};
  }
  Command command;
  CHECK(command.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
      << "unreadable command at index " << index;
  const absl::Status status = ApplyCommand(index, command);
  applied_ = index;

  log::Result result = status.ok() ? log::Result() : FailureOf(status);
  if (status.ok() && command.op_case() == Command::kRegisterServer) {
    result.set_server_index(index_of_.at(command.register_server().server_id()));
  }
  result.set_config_version(current_version().value());
  result.set_registry_version(registry_version_);
  return result.SerializeAsString();
}

// --- registry ------------------------------------------------------------------------------------

const log::Server* ConfigMachine::FindServer(absl::string_view server_id) const {
  const auto it = index_of_.find(server_id);
  return it == index_of_.end() ? nullptr : &servers_.at(it->second);
}

absl::Status ConfigMachine::ApplyRegister(const Command::Register& reg) {
  RETURN_IF_ERROR(ValidateServer(FactsOf(reg)));
  const auto known = index_of_.find(reg.server_id());
  if (known == index_of_.end()) {
    if (next_server_index_ > kServerIndexMax) {
      return MakeError(v1::REASON_REGISTRY_FULL,
                       absl::StrCat("the cluster has registered ", kServerIndexMax,
                                    " chunk servers; their numbers are never used again"));
    }
    log::Server server;
    server.set_server_id(reg.server_id());
    server.set_server_index(next_server_index_);
    server.set_state(v1::SERVER_STATE_ACTIVE);
    SetFacts(FactsOf(reg), server);
    for (const auto& [index, earlier] : servers_) {
      if (!earlier.label().empty() && InSamePlace(ToWire(earlier), ToWire(server))) {
        server.set_label(earlier.label());
      }
    }
    RETURN_IF_ERROR(PutServer(std::move(server)));
    index_of_[reg.server_id()] = next_server_index_++;
    return absl::OkStatus();
  }
  log::Server server = servers_.at(known->second);
  if (server.state() == v1::SERVER_STATE_REMOVED) {
    return MakeError(v1::REASON_UNKNOWN_SERVER,
                     absl::StrCat("server ", reg.server_id(),
                                  " was removed; an operator can set it active again"));
  }
  if (reg.boot_epoch() < server.boot_epoch()) {
    return MakeError(v1::REASON_STALE_BOOT,
                     absl::StrCat("server ", reg.server_id(), " has registered boot ",
                                  server.boot_epoch(), "; this is boot ", reg.boot_epoch()));
  }
  if (reg.boot_epoch() == server.boot_epoch()) {
    if (SameFacts(reg, server)) {
      return absl::OkStatus();
    }
    return MakeError(v1::REASON_DUPLICATE_SERVER,
                     absl::StrCat("server ", reg.server_id(), " is already running at ",
                                  server.address(), "; is this a copy of its folder?"));
  }
  SetFacts(FactsOf(reg), server);
  return PutServer(std::move(server));
}

absl::Status ConfigMachine::PutServer(log::Server server) {
  const auto old = servers_.find(server.server_index());
  const size_t bytes =
      servers_bytes_ + BytesOf(server) - (old == servers_.end() ? 0 : BytesOf(old->second));
  if (bytes > kRegistryBytesMax) {
    return MakeError(v1::REASON_REGISTRY_FULL,
                     absl::StrCat("the registry is full: ", servers_.size(), " chunk servers"));
  }
  servers_bytes_ = bytes;
  servers_[server.server_index()] = std::move(server);
  ++registry_version_;
  return absl::OkStatus();
}

absl::Status ConfigMachine::CheckOwner(const Command::SetState& set) const {
  const auto is_owner = [&](const log::ClusterRecord::Node& node) {
    return node.node_id() == set.expected_node_id() &&
           absl::c_linear_search(node.server_ids(), set.server_id());
  };
  if (set.expected_node_id() != 0 && absl::c_none_of(cluster_.nodes(), is_owner)) {
    return MakeError(v1::REASON_VERSION_MISMATCH,
                     absl::StrCat("server ", set.server_id(), " does not belong to node ",
                                  set.expected_node_id()));
  }
  return absl::OkStatus();
}

absl::Status ConfigMachine::ApplySetState(const Command::SetState& set) {
  RETURN_IF_ERROR(ValidateServerState(set.state()));
  const auto known = index_of_.find(set.server_id());
  if (known == index_of_.end()) return NotRegistered(set.server_id());
  RETURN_IF_ERROR(CheckOwner(set));
  log::Server& server = servers_.at(known->second);
  if (server.state() != set.state()) {
    server.set_state(set.state());
    // Whoever spoke for it until now is a process of the past, even if an operator takes the server
    // back: it may still have commands before it that its masters have forgotten.
    if (set.state() == v1::SERVER_STATE_REMOVED) {
      server.set_boot_epoch(server.boot_epoch() + 1);
    }
    ++registry_version_;
  }
  return absl::OkStatus();
}

absl::Status ConfigMachine::ApplySetLabel(const Command::SetLabel& set) {
  const log::Server* const known = FindServer(set.server_id());
  if (known == nullptr) return NotRegistered(set.server_id());
  log::Server server = *known;
  if (set.has_label()) server.set_label(set.label());
  if (set.has_media()) server.set_media(set.media());
  const bool changes = server.label() != known->label() || server.media() != known->media();
  return changes ? PutServer(std::move(server)) : absl::OkStatus();
}

absl::Status ConfigMachine::ApplyUpdateSettings(const Command::UpdateSettings& update) {
  RETURN_IF_ERROR(ValidateLoggedMode(update));
  log::Settings merged = MergeSettings(settings_, update);
  RETURN_IF_ERROR(ValidateSettings(merged));
  if (merged.SerializeAsString() != settings_.SerializeAsString()) {
    settings_ = std::move(merged);
    ++registry_version_;
  }
  return absl::OkStatus();
}

absl::Status ConfigMachine::ApplyPutCluster(const log::ClusterRecord& record) {
  if (record.version() != cluster_.version() + 1) {
    return NotReadyError("the cluster record was changed concurrently", absl::Milliseconds(5));
  }
  RETURN_IF_ERROR(
      CheckDroppedGroups(cluster_.layout(), record.layout(), FindConfig(current_version())));
  cluster_ = record;
  return absl::OkStatus();
}

v1::Registry ConfigMachine::RegistryProto() const {
  v1::Registry registry;
  registry.set_version(registry_version_);
  for (const auto& [index, server] : servers_) {
    *registry.add_servers() = ToWire(server);
  }
  *registry.mutable_settings() = ToWire(settings_);
  return registry;
}

// --- images --------------------------------------------------------------------------------------

std::vector<std::string> ConfigMachine::ImageNames() const { return {kImageName}; }

std::string ConfigMachine::TakeImage(const std::string& name) const {
  CHECK_EQ(name, kImageName);
  log::Image image;
  image.set_format(kImageFormat);
  image.set_applied_index(applied_.value());
  image.set_shard_count(shard_count_);
  configs_.Save(&image);
  image.set_registry_version(registry_version_);
  for (const auto& [index, server] : servers_) {
    *image.add_servers() = server;
  }
  image.set_next_server_index(next_server_index_);
  *image.mutable_settings() = settings_;
  pools_.Save(&image);
  if (cluster_.version() > 0) {
    *image.mutable_cluster() = cluster_;
  }
  return image.SerializeAsString();
}

absl::Status ConfigMachine::RestoreImage(const std::string& name, absl::string_view bytes) {
  log::Image image;
  if (name != kImageName) {
    return Broken(absl::StrCat("no image is called '", name, "'"));
  }
  if (!image.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return Broken("unreadable");
  }
  if (image.format() != kImageFormat) {
    return Broken(absl::StrCat("format ", image.format(), " is not known"));
  }
  if (image.shard_count() != shard_count_) {
    return Broken(absl::StrCat("made for ", image.shard_count(), " shards, not ", shard_count_));
  }
  ConfigTable configs(shard_count_);
  RETURN_IF_ERROR(configs.Restore(image));
  std::map<uint32_t, log::Server> servers;
  std::map<std::string, uint32_t, std::less<>> index_of;
  uint32_t previous = 0;
  size_t servers_bytes = 0;
  for (const log::Server& server : image.servers()) {
    const absl::Status valid = ValidateServer(FactsOf(server));
    if (!valid.ok() || !ValidateServerState(server.state()).ok() ||
        server.server_index() <= previous || server.server_index() >= image.next_server_index() ||
        !index_of.emplace(server.server_id(), server.server_index()).second) {
      return Broken(absl::StrCat("server ", server.server_index(), " is wrong"));
    }
    previous = server.server_index();
    servers_bytes += BytesOf(server);
    servers.emplace(server.server_index(), server);
  }
  if (image.next_server_index() < 1 || image.next_server_index() > kServerIndexMax + 1 ||
      image.registry_version() < 1) {
    return Broken("the registry's numbers are wrong");
  }
  if (!ValidateSettings(image.settings()).ok()) {
    return Broken("settings out of range");
  }
  PoolTable pools;
  RETURN_IF_ERROR(pools.Restore(image));
  applied_ = RaftIndex(image.applied_index());
  pools_ = std::move(pools);
  cluster_ = image.cluster();
  configs_ = std::move(configs);
  registry_version_ = image.registry_version();
  servers_ = std::move(servers);
  index_of_ = std::move(index_of);
  next_server_index_ = image.next_server_index();
  servers_bytes_ = servers_bytes;
  settings_ = image.settings();
  return absl::OkStatus();
}

}  // namespace ballast::shardctl
