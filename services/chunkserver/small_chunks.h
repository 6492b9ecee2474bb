// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "protos/chunkserver_data_service.pb.h"
#include "services/chunkserver/data_context.h"

namespace ballast::chunkserver {

// The work of WriteSmallChunks. Blocks on the disk.
absl::Status StoreSmallChunks(DataContext& context, const v1::WriteSmallChunksRequest& request,
                              v1::WriteSmallChunksResponse& response);

void SetOutcome(const absl::Status& status, v1::WriteSmallChunksResponse::Outcome& outcome);

}  // namespace ballast::chunkserver
