// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "gateway/cluster_backend.h"
#include "gateway/protocol/json_scanner.h"
#include "gateway/protocol/json_value.h"

namespace ballast::gateway {

// The messages of docs/reference/gateway_messages.md as values: the translation from JSON text.

// Maelstrom's error codes, as far as they are used.
enum class ErrorCode {
  kTimeout = 0,  // the outcome is unknown
  kNotSupported = 10,
  kTemporarilyUnavailable = 11,
  kMalformedRequest = 12,
  kCrash = 13,  // the outcome is unknown
  kKeyDoesNotExist = 20,
  kPreconditionFailed = 22,
};

// --- bodies, one struct a type ------------------------------------------------------------------
// A key is text: a string as it is, any other JSON value as its compact text.
struct InitRequest {
  std::string node_id;
  std::vector<std::string> node_ids;
};
struct HeartbeatRequest {
  ServerHeartbeat heartbeat;
};
struct ServerStatusRequest {};
struct RebalanceCheckRequest {};
struct RebalanceExecuteRequest {
  std::vector<ChunkMove> moves;
};
struct SetConfigRequest {
  GroupConfiguration config;
};
struct ConfigUpdateRequest {
  GroupConfiguration config;
};
struct AddServerRequest {
  std::string server;
  std::optional<double> weight;
};
struct RemoveServerRequest {
  std::string server;
};
struct GetServerRequest {
  std::string key;
};
// Values are compact JSON text.
struct ReadRequest {
  std::string key;
};
struct WriteRequest {
  std::string key;
  std::string value;
};
struct CasRequest {
  std::string key;
  std::string from;
  std::string to;
};
// A message that gets an error without a question to the cluster.
struct Refusal {
  ErrorCode code = ErrorCode::kMalformedRequest;
  std::string text;
};

using Request =
    std::variant<Refusal, InitRequest, HeartbeatRequest, ServerStatusRequest, RebalanceCheckRequest,
                 RebalanceExecuteRequest, SetConfigRequest, ConfigUpdateRequest, AddServerRequest,
                 RemoveServerRequest, GetServerRequest, ReadRequest, WriteRequest, CasRequest>;

struct Message {
  std::string src;
  std::optional<std::string> dest;  // absent: not known
  std::string msg_id;               // an integer as JSON text
  std::string type;                 // of the request; empty in some refusals
  Request request;
};

// Why a message cannot be answered: its sender or number is not known.
struct Unanswerable {
  std::string text;
};
using ParsedMessage = std::variant<Message, Unanswerable>;

// `text`: a whole JSON value. Consumes it.
ParsedMessage ParseMessage(std::string text);

// For input that is no JSON value: a Refusal if its sender and number are known.
ParsedMessage RefuseBadValue(absl::string_view problem, const EnvelopeFacts& facts);

// What replies say, as JSON text. Names from the cluster are made valid UTF-8 where they are not.

// The fields of a body beside type, in_reply_to and msg_id. Null: there are none.
using ReplyFields = OrderedJson;

// `compact`: the lists only where they are not empty.
ReplyFields HeartbeatFields(const HeartbeatCommands& commands, bool compact);
ReplyFields ServerStatusFields(absl::Span<const ServerRow> servers);
ReplyFields RebalanceCheckFields(const BalanceReport& report);
// `outcomes`: one a move.
ReplyFields RebalanceExecuteFields(absl::Span<const ChunkMove> moves,
                                   absl::Span<const MoveOutcome> outcomes);
ReplyFields ConfigUpdateFields(const UpdateOutcome& outcome);
// `value`: any bytes. JSON text stands as it is, other text as a string.
ReplyFields ReadFields(const std::string& value);

// One line, newline included. `in_reply_to`: JSON text.
std::string ReplyLine(absl::string_view src, absl::string_view dest, absl::string_view type,
                      absl::string_view in_reply_to, uint64_t msg_id, ReplyFields fields);

}  // namespace ballast::gateway
