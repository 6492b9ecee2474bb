// SPDX-License-Identifier: Apache-2.0
#include "gateway/json/protocol/reply.h"

#include <cmath>
#include <utility>

#include "absl/strings/str_format.h"
#include "common/base/check.h"

namespace ballast::gateway {
namespace {

constexpr double kWholeMax = 9e15;  // every integer up to here is a double

// An integer when whole, else two decimals; what is not finite is 0.
ReplyFields Percentage(double value) {
  const double rounded = std::round(value * 100) / 100;
  if (!std::isfinite(rounded)) {
    return 0;
  }
  if (std::trunc(rounded) == rounded && std::abs(rounded) < kWholeMax) {
    return static_cast<int64_t>(rounded);
  }
  return JsonText(absl::StrFormat("%.2f", rounded));
}

ReplyFields Utilizations(absl::Span<const BalanceReport::Row> rows) {
  ReplyFields servers = ReplyFields::array();
  for (const BalanceReport::Row& row : rows) {
    servers.push_back(
        {{"server", row.server}, {"utilization_pct", Percentage(row.utilization_pct)}});
  }
  return servers;
}

}  // namespace

ReplyFields HeartbeatFields(const HeartbeatCommands& commands, bool compact) {
  ReplyFields fields = {{"status", "alive"}};
  if (!compact || !commands.chunks_to_delete.empty()) {
    fields["chunks_to_delete"] = commands.chunks_to_delete;
  }
  if (!compact || !commands.chunks_to_replicate.empty()) {
    fields["chunks_to_replicate"] = commands.chunks_to_replicate;
  }
  return fields;
}

ReplyFields ServerStatusFields(absl::Span<const ServerRow> servers) {
  ReplyFields rows = ReplyFields::array();
  for (const ServerRow& row : servers) {
    rows.push_back({{"server", row.server},
                    {"status", row.alive ? "alive" : "dead"},
                    {"chunks", row.alive ? row.chunk_count : 0},
                    {"last_heartbeat_ms_ago", row.last_heartbeat_ms_ago}});
  }
  return {{"servers", std::move(rows)}};
}

ReplyFields RebalanceCheckFields(const BalanceReport& report) {
  return {{"average_utilization_pct", Percentage(report.average_utilization_pct)},
          {"overloaded", Utilizations(report.overloaded)},
          {"underloaded", Utilizations(report.underloaded)}};
}

ReplyFields RebalanceExecuteFields(absl::Span<const ChunkMove> moves,
                                   absl::Span<const MoveOutcome> outcomes) {
  CHECK_EQ(moves.size(), outcomes.size());
  uint64_t bytes = 0;
  ReplyFields failed = ReplyFields::array();
  for (size_t i = 0; i < moves.size(); ++i) {
    bytes += outcomes[i].bytes;
    if (!outcomes[i].status.ok()) {
      failed.push_back(
          {{"chunk", moves[i].chunk}, {"reason", std::string(outcomes[i].status.message())}});
    }
  }
  ReplyFields fields = {{"moved", moves.size() - failed.size()}, {"bytes_transferred", bytes}};
  if (!failed.empty()) {
    fields["failed"] = std::move(failed);
  }
  return fields;
}

ReplyFields ConfigUpdateFields(const UpdateOutcome& outcome) {
  ReplyFields fields = {{"applied", outcome.applied}};
  if (!outcome.applied) {
    fields["current_version"] = outcome.current_version;
  }
  return fields;
}

ReplyFields PoolFields(const std::vector<std::string>& servers) { return {{"servers", servers}}; }

ReplyFields GetServerFields(const std::vector<std::string>& servers) {
  CHECK(!servers.empty());
  return {{"server", servers.front()}, {"servers", servers}};
}

ReplyFields ReadFields(const std::string& value) {
  ReplyFields fields;
  if (const auto json = ParseJson(value); json.ok()) {
    fields["value"] = JsonText(CompactText(*json));
  } else {
    fields["value"] = value;
  }
  return fields;
}

ReplyFields ErrorFields(ErrorCode code, const std::string& text) {
  return {{"code", static_cast<int>(code)}, {"text", text}};
}

std::string ReplyLine(absl::string_view src, absl::string_view dest, absl::string_view type,
                      absl::string_view in_reply_to, uint64_t msg_id, ReplyFields fields) {
  ReplyFields body = {
      {"type", std::string(type)}, {"in_reply_to", JsonText(in_reply_to)}, {"msg_id", msg_id}};
  for (auto& field : fields.items()) {
    body[field.key()] = std::move(field.value());
  }
  ReplyFields message = {{"src", std::string(src)}, {"dest", std::string(dest)}};
  message["body"] = std::move(body);
  return CompactText(message) + "\n";
}

}  // namespace ballast::gateway
