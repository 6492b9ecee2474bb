// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "common/metrics/samples.h"
#include "services/chunkserver/control/heartbeater.h"
#include "services/chunkserver/control/scrubber.h"
#include "services/chunkserver/store/chunk_store.h"

// The metrics of one chunk server, labeled with `disk`. They never touch the disk.

namespace ballast::chunkserver {

// Runs on the heartbeater's executor.
void CollectDiskMetrics(const std::string& disk, ChunkStore& store, const Heartbeater& heartbeater,
                        metrics::Samples& samples);

// Runs on the scrubber's executor.
void CollectScrubMetrics(const std::string& disk, const Scrubber& scrubber,
                         metrics::Samples& samples);

}  // namespace ballast::chunkserver
