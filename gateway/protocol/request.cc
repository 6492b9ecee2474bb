// SPDX-License-Identifier: Apache-2.0
#include "gateway/protocol/request.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/check.h"

namespace ballast::gateway {
namespace {

constexpr size_t kNameBytesMax = 1024;
constexpr uint64_t kShardMax = 65535;
constexpr size_t kExcerptBytes = 100;

// Null if `object` is none or has no such member.
Json* Find(Json& object, const char* name) {
  const auto member = object.find(name);
  return member != object.end() ? &*member : nullptr;
}

// Takes the fields of a body out of it and remembers the first problem. What a field returns is of
// use only if there was none.
class Fields {
 public:
  explicit Fields(Json& object) : object_(object) {}

  const std::string& problem() const { return problem_; }

  // The name of a server, node or chunk.
  std::string Name(const char* field) {
    Json* const value = Required(field);
    std::string* const text = TextOf(value);
    if (text == nullptr) {
      Fail("'", field, "' must be a string");
    } else if (!IsName(*text)) {
      Fail("'", field, "' must have 1 to ", kNameBytesMax, " bytes");
    } else {
      return std::move(*text);
    }
    return "";
  }

  // In order of first appearance, each once.
  std::vector<std::string> Names(const char* field) {
    Json::array_t& items = Array(field, " of strings");
    absl::flat_hash_set<absl::string_view> seen;
    seen.reserve(items.size());
    std::vector<std::string> names;
    names.reserve(items.size());  // so that what `seen` looks at stays where it is
    for (Json& item : items) {
      std::string* const text = TextOf(&item);
      if (text == nullptr || !IsName(*text)) {
        Fail("'", field, "' must be an array of strings of 1 to ", kNameBytesMax, " bytes");
        break;
      }
      if (!seen.contains(*text)) {
        names.push_back(std::move(*text));
        seen.insert(names.back());
      }
    }
    return names;
  }

  std::string Key() {
    Json* const value = Required("key");
    std::string* const text = TextOf(value);
    std::string key = text != nullptr    ? std::move(*text)
                      : value != nullptr ? CompactText(*value)
                                         : "";
    if (key.empty() || key.size() > kNameBytesMax) {
      Fail("'key' must have 1 to ", kNameBytesMax, " bytes");
    }
    return key;
  }

  // Any JSON, as text.
  std::string Value(const char* field) {
    const Json* const value = Required(field);
    return value != nullptr ? CompactText(*value) : "";
  }

  double Percentage(const char* field) {
    const Json* const value = Required(field);
    const auto percentage = value != nullptr ? AsDouble(*value) : std::nullopt;
    if (!percentage.has_value() || !(*percentage >= 0 && *percentage <= 100)) {
      Fail("'", field, "' must be a number from 0 to 100");
    }
    return percentage.value_or(0);
  }

  std::string Health() {
    Json* const value = Find(object_, "health");
    std::string* const text = TextOf(value);
    if (value != nullptr && (text == nullptr || text->size() > kNameBytesMax)) {
      Fail("'health' must be a string of at most ", kNameBytesMax, " bytes");
    }
    return text != nullptr ? std::move(*text) : "";
  }

  std::optional<double> Weight() {
    const Json* const value = Find(object_, "weight");
    const auto weight = value != nullptr ? AsDouble(*value) : std::nullopt;
    if (value != nullptr && !(weight.value_or(0) > 0)) {
      Fail("'weight' must be a number above 0");
    }
    return weight;
  }

  std::vector<ChunkMove> Moves() {
    Json::array_t& items = Array("moves", " of objects with chunk, from and to");
    std::vector<ChunkMove> moves;
    moves.reserve(items.size());
    for (Json& item : items) {
      Fields fields(item);
      moves.push_back({fields.Name("chunk"), fields.Name("from"), fields.Name("to")});
      if (!fields.problem().empty()) {
        Fail("'moves' entry ", moves.size() - 1, ": ", fields.problem());
        break;
      }
    }
    return moves;
  }

  GroupConfiguration Configuration() {
    GroupConfiguration config;
    const Json* const version = Required("version");
    const auto number = version != nullptr ? AsUint64(*version) : std::nullopt;
    if (!number.has_value()) {
      Fail("'version' must be an integer from 0");
    }
    config.version = number.value_or(0);
    const std::string kind = absl::StrCat(" of integers from 0 to ", kShardMax);
    for (const Json& item : Array("shards", kind)) {
      const uint64_t shard = AsUint64(item).value_or(kShardMax + 1);
      if (shard > kShardMax) {
        Fail("'shards' must be an array", kind);
        break;
      }
      config.shards.push_back(static_cast<uint32_t>(shard));
    }
    std::sort(config.shards.begin(), config.shards.end());
    config.shards.erase(std::unique(config.shards.begin(), config.shards.end()),
                        config.shards.end());
    return config;
  }

  void MustNotCreate() {
    const Json* const create = Find(object_, "create_if_not_exists");
    if (create != nullptr && *create != false) {
      Fail("'create_if_not_exists' is not supported: write the key first");
    }
  }

 private:
  static bool IsName(const std::string& text) {
    return !text.empty() && text.size() <= kNameBytesMax;
  }
  static std::string* TextOf(Json* value) {
    return value != nullptr ? value->get_ptr<std::string*>() : nullptr;
  }

  template <typename... Parts>
  void Fail(const Parts&... parts) {
    if (problem_.empty()) {
      problem_ = absl::StrCat(parts...);
    }
  }
  Json* Required(const char* field) {
    Json* const value = Find(object_, field);
    if (value == nullptr) {
      Fail("'", field, "' is missing");
    }
    return value;
  }
  Json::array_t& Array(const char* field, absl::string_view kind) {
    Json* const value = Required(field);
    auto* const items = value != nullptr ? value->get_ptr<Json::array_t*>() : nullptr;
    if (items == nullptr) {
      Fail("'", field, "' must be an array", kind);
    }
    return items != nullptr ? *items : no_items_;
  }

  Json& object_;
  std::string problem_;
  Json::array_t no_items_;
};

// Nothing for an unknown type.
std::optional<Request> ParseBody(absl::string_view type, Fields& fields) {
  if (type == "init") {
    return InitRequest{fields.Name("node_id"), fields.Names("node_ids")};
  }
  if (type == "heartbeat") {
    return HeartbeatRequest{{fields.Name("server"), fields.Names("chunks"),
                             fields.Percentage("disk_usage_pct"), fields.Health()}};
  }
  if (type == "server_status") {
    return ServerStatusRequest();
  }
  if (type == "rebalance_check") {
    return RebalanceCheckRequest();
  }
  if (type == "rebalance_execute") {
    return RebalanceExecuteRequest{fields.Moves()};
  }
  if (type == "set_config") {
    return SetConfigRequest{fields.Configuration()};
  }
  if (type == "config_update") {
    return ConfigUpdateRequest{fields.Configuration()};
  }
  if (type == "add_server") {
    return AddServerRequest{fields.Name("server"), fields.Weight()};
  }
  if (type == "remove_server") {
    return RemoveServerRequest{fields.Name("server")};
  }
  if (type == "get_server") {
    return GetServerRequest{fields.Key()};
  }
  if (type == "read") {
    return ReadRequest{fields.Key()};
  }
  if (type == "write") {
    return WriteRequest{fields.Key(), fields.Value("value")};
  }
  if (type == "cas") {
    CasRequest request{fields.Key(), fields.Value("from"), fields.Value("to")};
    fields.MustNotCreate();
    return request;
  }
  return std::nullopt;
}

// --- the envelope -------------------------------------------------------------------------------

Refusal Malformed(absl::string_view text) {
  return {ErrorCode::kMalformedRequest, std::string(text)};
}

// A field of an envelope that was only scanned; null if it is not known.
Json Decoded(const EnvelopeFacts::Field& field, absl::string_view quote) {
  if (!field.known) {
    return nullptr;
  }
  const auto value = ParseJson(absl::StrCat(quote, field.literal, quote));
  return value.ok() ? *value : nullptr;
}

}  // namespace

ParsedMessage RefuseBadValue(absl::string_view problem, const EnvelopeFacts& facts) {
  const Json src = Decoded(facts.src, "\"");
  const Json dest = Decoded(facts.dest, "\"");
  const Json msg_id = Decoded(facts.msg_id, "");
  if (!src.is_string() || !msg_id.is_number_integer()) {
    return Unanswerable{std::string(problem)};
  }
  Message message;
  message.src = src.get<std::string>();
  if (dest.is_string()) {
    message.dest = dest.get<std::string>();
  }
  message.msg_id = CompactText(msg_id);
  message.request = Malformed(problem);
  return message;
}

ParsedMessage ParseMessage(std::string text) {
  auto parsed = ParseJson(text);
  if (!parsed.ok()) {
    // The envelope may be good all the same.
    JsonScanner scanner(JsonLimits().depth_max);
    scanner.IgnoreDepth();
    scanner.Scan(text);
    return RefuseBadValue(parsed.status().message(), scanner.facts());
  }
  std::string().swap(text);  // the tree has all of it, and a large one need not be held twice
  if (!parsed->is_object()) {
    return Unanswerable{"a message must be an object"};
  }
  Json* const src = Find(*parsed, "src");
  if (src == nullptr || !src->is_string()) {
    return Unanswerable{"'src' must be a string"};
  }
  Json* const body = Find(*parsed, "body");
  if (body == nullptr || !body->is_object()) {
    return Unanswerable{"'body' must be an object"};
  }
  const Json* const msg_id = Find(*body, "msg_id");
  if (msg_id == nullptr || !msg_id->is_number_integer()) {
    return Unanswerable{"'msg_id' must be an integer"};
  }
  Message message;
  message.src = std::move(src->get_ref<std::string&>());
  message.msg_id = CompactText(*msg_id);
  Json* const dest = Find(*parsed, "dest");
  if (dest == nullptr || !dest->is_string()) {
    message.request = Malformed("'dest' must be a string");
    return message;
  }
  message.dest = std::move(dest->get_ref<std::string&>());
  Json* const type = Find(*body, "type");
  if (type == nullptr || !type->is_string()) {
    message.request = Malformed("'type' must be a string");
    return message;
  }
  message.type = std::move(type->get_ref<std::string&>());
  Fields fields(*body);
  std::optional<Request> request = ParseBody(message.type, fields);
  if (!request.has_value() && Find(*body, "in_reply_to") != nullptr) {
    // Two programs that answer each other's errors would never stop.
    return Unanswerable{"unsolicited reply"};
  }
  if (!request.has_value()) {
    message.request =
        Refusal{ErrorCode::kNotSupported,
                absl::StrCat("unknown type '", Excerpt(message.type, kExcerptBytes), "'")};
  } else if (!fields.problem().empty()) {
    message.request = Malformed(absl::StrCat(message.type, ": ", fields.problem()));
  } else {
    message.request = *std::move(request);
  }
  return message;
}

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

ReplyFields ReadFields(const std::string& value) {
  const auto json = ParseJson(value);
  return {{"value", json.ok() ? ReplyFields(JsonText(CompactText(*json))) : ReplyFields(value)}};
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
