// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "common/rpc/bulk_caller.h"
#include "services/chunkserver/data_context.h"

namespace ballast::chunkserver {

// A BulkHandler: one read or write of a client, with the rules, limits and errors of ReadChunk and
// WriteChunk (docs/internals/protocols/bulk_transport.md). The calling thread waits for the disk, and
// holds one of the context's `bulk_slots` for each operation on it.
bool ServeBulkRequest(DataContext& context, const std::shared_ptr<BulkCaller>& caller);

}  // namespace ballast::chunkserver
