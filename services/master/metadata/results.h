// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/types/error.h"
#include "common/types/ids.h"
#include "protos/internal/master_log.pb.h"

namespace ballast::master {

// Outcomes of durable commands: mlog::Result is what a replica computes, stores and returns.

namespace mlog = v1::master_log;

// A command for this shard, without an operation yet.
inline mlog::Command CommandFor(ShardId shard) {
  mlog::Command command;
  command.set_shard(shard.value());
  return command;
}

// A refusal: the reason's own code, and a text of bounded length (texts are kept in sessions).
mlog::Result Refusal(v1::Reason reason, absl::string_view text);

// The same from a status that carries a reason; INVALID_ARGUMENT statuses need none.
mlog::Result Refusal(const absl::Status& status);

// The status a caller sees, with the configuration number as hint for WRONG_GROUP.
absl::Status ToStatus(const mlog::Result& result);

// An error that tells the caller when to try again.
inline absl::Status RetryError(v1::Reason reason, absl::string_view text, uint32_t after_ms) {
  v1::ErrorDetail detail;
  detail.set_reason(reason);
  detail.set_retry_after_ms(after_ms);
  return MakeError(detail, text);
}

// For one of several outcomes in a response.
template <typename Outcome>
void SetStatus(const absl::Status& status, Outcome& outcome) {
  outcome.set_code(static_cast<uint32_t>(status.code()));
  if (status.ok()) return;
  outcome.set_text(std::string(status.message()));
  if (const auto detail = DetailOf(status)) *outcome.mutable_error() = *detail;
}

// Whether a command adds to the state without a bound that is there already: new values, new writes,
// more chunks, shards of other groups. These are refused while the metadata's disk is full. Everything else goes on:
// deletes and what follows from them, the end of writes that have begun (their chunks are counted
// when they are allocated), sessions (without which nothing could be deleted), and what is known of
// replicas. Pure.
inline bool Grows(const v1::master_log::Command& command) {
  return command.has_put_inline() || command.has_begin_write() || command.has_begin_upload() ||
         command.allocate_chunks().chunk_count() > 0 || command.has_receive_shard() ||
         command.has_reserve_handles() || command.has_reserve_draft() || command.has_add_events() ||
         command.update_metadata().metadata_size() > 0;
}

}  // namespace ballast::master
