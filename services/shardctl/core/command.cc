// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/command.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/types/cluster/class_map.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"
#include "services/shardctl/core/pool_table.h"
#include "services/shardctl/core/protections.h"

namespace ballast::shardctl {
namespace {

// A shard takes seconds and more.
constexpr uint32_t kShardsMovingRetryMs = 500;

v1::GroupInfo ToWire(const log::Group& group) {
  v1::GroupInfo wire;
  wire.set_group_id(group.group_id());
  wire.set_weight(group.weight());
  for (const log::Group::Master& master : group.masters()) {
    v1::MasterAddress* address = wire.add_masters();
    address->set_node_id(master.node_id());
    address->set_address(master.address());
  }
  return wire;
}

// Of Unicode's category Cc: U+0000 to U+001F and U+007F to U+009F. `text` is UTF-8.
bool HasControlCharacter(absl::string_view text) {
  for (size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    const bool c1 = byte == 0xC2 && static_cast<unsigned char>(text[i + 1]) < 0xA0;
    if (byte < 0x20 || byte == 0x7F || c1) {
      return true;
    }
  }
  return false;
}

}  // namespace

absl::StatusOr<log::Command> CommandOf(const v1::JoinRequest& request) {
  RETURN_IF_ERROR(ValidateGroup(request.group()));
  log::Command command;
  log::Command::Join* join = command.mutable_join();
  join->mutable_group()->set_group_id(request.group().group_id());
  join->mutable_group()->set_weight(request.group().weight());
  for (const v1::MasterAddress& master : request.group().masters()) {
    log::Group::Master* added = join->mutable_group()->add_masters();
    added->set_node_id(master.node_id());
    added->set_address(master.address());
  }
  CopyExpectedVersion(request, *join);
  return command;
}

absl::StatusOr<log::Command> CommandOf(const v1::LeaveRequest& request) {
  log::Command command;
  command.mutable_leave()->set_group_id(request.group_id());
  CopyExpectedVersion(request, *command.mutable_leave());
  return command;
}

absl::StatusOr<log::Command> CommandOf(const v1::MoveRequest& request) {
  log::Command command;
  command.mutable_move()->set_shard(request.shard());
  command.mutable_move()->set_group_id(request.group_id());
  CopyExpectedVersion(request, *command.mutable_move());
  return command;
}

absl::StatusOr<log::Command> CommandOf(const v1::SetGroupWeightRequest& request) {
  if (request.weight() < 1 || request.weight() > kGroupWeightMax) {
    return InvalidArgument(
        absl::StrCat("a group's weight is 1 to ", kGroupWeightMax, ", not ", request.weight()));
  }
  log::Command command;
  command.mutable_set_weight()->set_group_id(request.group_id());
  command.mutable_set_weight()->set_weight(request.weight());
  CopyExpectedVersion(request, *command.mutable_set_weight());
  return command;
}

absl::StatusOr<log::Command> CommandOf(const v1::CancelMoveRequest& request) {
  log::Command command;
  command.mutable_cancel()->set_shard(request.shard());
  CopyExpectedVersion(request, *command.mutable_cancel());
  return command;
}

absl::StatusOr<log::Command> CommandOf(const v1::FinishMigrationsRequest& request) {
  if (request.finished_size() > static_cast<int>(kShardsMax)) {
    return InvalidArgument(absl::StrCat("finished: more than ", kShardsMax, " shards"));
  }
  log::Command command;
  log::Command::FinishMigrations& finish = *command.mutable_finish_migrations();
  finish.set_group_id(request.group_id());
  for (const v1::FinishMigrationsRequest::Migration& migration : request.finished()) {
    log::Command::FinishMigrations::Finished& finished = *finish.add_finished();
    finished.set_shard(migration.shard());
    finished.set_config_version(migration.config_version());
  }
  return command;
}

absl::StatusOr<log::Command> CommandOf(const v1::RegisterChunkServerRequest& request) {
  RETURN_IF_ERROR(ValidateServer(FactsOf(request)));
  log::Command command;
  command.mutable_register_server()->set_server_id(request.server_id());
  SetFacts(FactsOf(request), *command.mutable_register_server());
  return command;
}

absl::StatusOr<log::Command> CommandOf(const v1::SetServerStateRequest& request) {
  if (!IsUuid(request.server_id())) {
    return InvalidArgument("server_id is a UUID");
  }
  RETURN_IF_ERROR(ValidateServerState(static_cast<uint32_t>(request.state())));
  log::Command command;
  command.mutable_set_state()->set_server_id(request.server_id());
  command.mutable_set_state()->set_state(static_cast<uint32_t>(request.state()));
  command.mutable_set_state()->set_expected_node_id(request.expected_node_id());
  return command;
}

absl::StatusOr<log::Command> CommandOf(const v1::SetServerLabelRequest& request) {
  if (!IsUuid(request.server_id())) return InvalidArgument("server_id is a UUID");
  RETURN_IF_ERROR(ValidateDiskLabel(request.label()));
  RETURN_IF_ERROR(ValidateDiskLabel(request.media()));
  log::Command command;
  log::Command::SetLabel& set = *command.mutable_set_label();
  set.set_server_id(request.server_id());
  if (request.has_label()) set.set_label(request.label());
  if (request.has_media()) set.set_media(request.media());
  return command;
}

absl::StatusOr<log::Command> CommandOf(const v1::UpdateSettingsRequest& request) {
  log::Command command;
  log::Command::UpdateSettings* update = command.mutable_update_settings();
  CopyNumericSettings(request, *update);
  update->set_compression(static_cast<uint32_t>(request.compression()));
  if (request.has_set_protection()) LogProtection(request.set_protection(), *update);
  update->set_remove_protection(request.remove_protection());
  if (request.has_set_class()) *update->mutable_set_class() = ToLogged(request.set_class());
  update->set_remove_class(request.remove_class());
  return command;
}

absl::StatusOr<log::Command> CommandOf(const v1::CreatePoolRequest& request) {
  const uint32_t points =
      request.points_per_weight() == 0 ? PoolTable::kPointsPerWeight : request.points_per_weight();
  RETURN_IF_ERROR(ValidatePoolName(request.name()));
  RETURN_IF_ERROR(ValidatePointsPerWeight(points));
  log::Command command;
  command.mutable_create_pool()->set_name(request.name());
  command.mutable_create_pool()->set_points_per_weight(points);
  return command;
}

absl::StatusOr<log::Command> CommandOf(const v1::DeletePoolRequest& request) {
  RETURN_IF_ERROR(ValidatePoolName(request.name()));
  log::Command command;
  command.mutable_delete_pool()->set_name(request.name());
  return command;
}

absl::StatusOr<log::Command> CommandOf(const v1::PutPoolServerRequest& request) {
  RETURN_IF_ERROR(ValidatePoolName(request.pool()));
  RETURN_IF_ERROR(ValidatePoolServerId(request.id()));
  log::Command command;
  log::Command::PutPoolServer& put = *command.mutable_put_pool_server();
  put.set_pool(request.pool());
  put.set_id(request.id());
  if (request.has_weight()) {
    RETURN_IF_ERROR(ValidateWeight(request.weight()));
    put.set_weight(request.weight());
  }
  if (request.has_draining()) put.set_draining(request.draining());
  return command;
}

absl::StatusOr<log::Command> CommandOf(const v1::RemovePoolServerRequest& request) {
  RETURN_IF_ERROR(ValidatePoolName(request.pool()));
  RETURN_IF_ERROR(ValidatePoolServerId(request.id()));
  log::Command command;
  command.mutable_remove_pool_server()->set_pool(request.pool());
  command.mutable_remove_pool_server()->set_id(request.id());
  return command;
}

bool Grows(const log::Command& command) {
  return command.has_join() || command.has_leave() || command.has_move() ||
         command.has_set_weight() || command.has_create_pool() ||
         (command.has_put_pool_server() && !command.put_pool_server().draining());
}

absl::Status StatusOf(const log::Result& result) {
  if (result.code() == 0) {
    return absl::OkStatus();
  }
  v1::ErrorDetail detail;
  detail.set_reason(static_cast<v1::Reason>(result.reason()));
  if (detail.reason() == v1::REASON_SHARDS_MOVING) {
    detail.set_retry_after_ms(kShardsMovingRetryMs);
  }
  return MakeError(detail, result.text());
}

log::Result FailureOf(const absl::Status& status) {
  log::Result result;
  result.set_code(static_cast<uint32_t>(status.code()));
  result.set_reason(static_cast<uint32_t>(ReasonOf(status)));
  result.set_text(std::string(status.message()));
  return result;
}

log::Group ToLog(const GroupMembers& group) {
  log::Group out;
  out.set_group_id(group.group.value());
  out.set_weight(group.weight);
  for (const MasterEndpoint& master : group.masters) {
    log::Group::Master* m = out.add_masters();
    m->set_node_id(master.node.value());
    m->set_address(master.address);
  }
  return out;
}

log::Configuration ToLog(const ShardConfig& config) {
  log::Configuration out;
  out.set_version(config.version.value());
  for (const GroupId owner : config.owners) {
    out.add_shard_owner(owner.value());
  }
  for (const GroupMembers& group : config.groups) {
    *out.add_groups() = ToLog(group);
  }
  for (const ShardId shard : config.cancelled) {
    out.add_cancelled(shard.value());
  }
  return out;
}

absl::StatusOr<ShardConfig> FromLog(const log::Configuration& config) {
  v1::Configuration wire;
  wire.set_version(config.version());
  *wire.mutable_shard_owner() = config.shard_owner();
  *wire.mutable_cancelled() = config.cancelled();
  for (const log::Group& group : config.groups()) {
    *wire.add_groups() = ToWire(group);
  }
  auto parsed = ShardConfig::FromProto(wire);
  if (!parsed.ok()) {
    return absl::DataLossError(parsed.status().message());
  }
  return parsed;
}

GroupMembers MembersOf(const log::Group& group) {
  GroupMembers members{.group = GroupId(group.group_id()),
                       .masters = {},
                       .weight = std::max(group.weight(), uint32_t{1})};
  for (const log::Group::Master& master : group.masters()) {
    members.masters.push_back({NodeId(master.node_id()), master.address()});
  }
  std::ranges::sort(members.masters, {}, &MasterEndpoint::node);
  return members;
}

absl::Status ValidateLogGroup(const log::Group& group) { return ValidateGroup(ToWire(group)); }

void CopyNumericSettings(const google::protobuf::Message& from, google::protobuf::Message& to) {
  for (const char* const name :
       {"default_replicas", "min_replicas", "inline_bytes", "heartbeat_interval_ms",
        "draft_expiry_ms", "grace_ms", "session_idle_ms", "repair_server_mbps", "repair_total_mbps",
        "rebalance_server_mbps", "rebalance_total_mbps", "rebalance_auto", "scrub_days",
        "master_groups"}) {
    const auto* const field = from.GetDescriptor()->FindFieldByName(name);
    if (!from.GetReflection()->HasField(from, field)) continue;
    to.GetReflection()->SetUInt32(&to, to.GetDescriptor()->FindFieldByName(name),
                                  from.GetReflection()->GetUInt32(from, field));
  }
}

v1::MovingShard ToWire(const log::Migration& migration) {
  v1::MovingShard wire;
  wire.set_shard(migration.shard());
  wire.set_config_version(migration.config_version());
  wire.set_from_group(migration.from_group());
  wire.set_to_group(migration.to_group());
  return wire;
}

v1::RegisteredServer ToWire(const log::Server& server) {
  v1::RegisteredServer wire;
  wire.set_server_id(server.server_id());
  wire.set_server_index(server.server_index());
  wire.set_state(static_cast<v1::ServerState>(server.state()));
  SetFacts(FactsOf(server), wire);
  wire.set_label(server.label());
  wire.set_media(server.media());
  return wire;
}

v1::Settings ToWire(const log::Settings& settings) {
  v1::Settings wire;
  CopyNumericSettings(settings, wire);
  // 0: of a cluster older than the setting.
  if (wire.rebalance_auto() == 0) wire.set_rebalance_auto(1);
  if (wire.scrub_days() == 0) wire.set_scrub_days(kScrubDaysDefault);
  wire.set_compression(static_cast<v1::Compression>(settings.compression()));
  for (const log::Protection& protection : settings.protections()) {
    *wire.add_protections() = ToWire(protection);
  }
  for (const log::ClassRule& rule : settings.classes()) *wire.add_classes() = ToWire(rule);
  return wire;
}

absl::Status ValidateServer(const ServerFacts& facts) {
  if (!IsUuid(facts.server_id)) {
    return InvalidArgument("server_id is a UUID");
  }
  RETURN_IF_ERROR(ValidateAddress(facts.address));
  const bool zone_ok = std::all_of(facts.zone.begin(), facts.zone.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '_' || c == '-';
  });
  if (facts.zone.size() > kZoneBytesMax || !zone_ok) {
    return InvalidArgument(
        absl::StrCat("a zone is at most ", kZoneBytesMax, " characters of [A-Za-z0-9._-]"));
  }
  if (facts.boot_epoch == 0) {
    return InvalidArgument("boot_epoch is 1 or more");
  }
  if (facts.name.size() > kServerNameBytesMax) {
    return InvalidArgument(
        absl::StrCat("a server's name has at most ", kServerNameBytesMax, " bytes"));
  }
  if (!IsValidUtf8(facts.name) || HasControlCharacter(facts.name)) {
    return InvalidArgument("a server's name is UTF-8 without control characters");
  }
  return absl::OkStatus();
}

absl::Status ValidateServerState(uint32_t state) {
  if (state != v1::SERVER_STATE_ACTIVE && state != v1::SERVER_STATE_DRAINING &&
      state != v1::SERVER_STATE_REMOVED) {
    return InvalidArgument("a server's state is ACTIVE, DRAINING or REMOVED");
  }
  return absl::OkStatus();
}

// Each command or field that level 13 lacks needs an entry, such as {"Command.new_command", 14}.
// See "Adding a command or field" in docs/design/requests.md.
const CommandSchema& LogSchema() {
  static const auto* const kSchema = new CommandSchema(*v1::shardctl_log::Command::descriptor(),
                                                       {{"Command.set_label", 14},
                                                        {"Command.UpdateSettings.remove_class", 14},
                                                        {"Command.UpdateSettings.set_class", 14}});
  return *kSchema;
}

}  // namespace ballast::shardctl
