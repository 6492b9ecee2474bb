// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "absl/status/status.h"
#include "common/rpc/bulk/bulk_frame.h"
#include "protos/chunkserver_data_service.pb.h"
#include "services/chunkserver/rpc/data_context.h"

namespace ballast::chunkserver {

// A BulkHandler: one read or write of a client, with the rules, limits and errors of ReadChunk and
// WriteChunk (common/rpc/bulk/FORMATS.md). The calling thread waits for the disk, and
// holds one of the context's `bulk_slots` for each operation on it.
bool ServeBulkRequest(DataContext& context, const std::shared_ptr<BulkCaller>& caller);

// The work of WriteSmallChunks. Blocks on the disk.
absl::Status StoreSmallChunks(DataContext& context, const v1::WriteSmallChunksRequest& request,
                              v1::WriteSmallChunksResponse& response);

void SetOutcome(const absl::Status& status, v1::WriteSmallChunksResponse::Outcome& outcome);

}  // namespace ballast::chunkserver
