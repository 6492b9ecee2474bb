// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "protos/master_log.pb.h"

namespace ballast::master {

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
