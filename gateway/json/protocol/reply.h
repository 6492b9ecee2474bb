// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "gateway/json/cluster_backend.h"
#include "gateway/json/protocol/json_value.h"
#include "gateway/json/protocol/request.h"

// What replies say, as JSON text. Names from the cluster are made valid UTF-8 where they are not.

namespace ballast::gateway {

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
// `servers`: all of the pool.
ReplyFields PoolFields(const std::vector<std::string>& servers);
// `servers`: not empty.
ReplyFields GetServerFields(const std::vector<std::string>& servers);
// `value`: any bytes. JSON text stands as it is, other text as a string.
ReplyFields ReadFields(const std::string& value);
ReplyFields ErrorFields(ErrorCode code, const std::string& text);

// One line, newline included. `in_reply_to`: JSON text.
std::string ReplyLine(absl::string_view src, absl::string_view dest, absl::string_view type,
                      absl::string_view in_reply_to, uint64_t msg_id, ReplyFields fields);

}  // namespace ballast::gateway
