// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/disk_metrics.h"

#include <algorithm>
#include <utility>

#include "common/base/printable.h"

namespace ballast::chunkserver {

void CollectDiskMetrics(const std::string& disk, ChunkStore& store, const Heartbeater& heartbeater,
                        metrics::Samples& samples) {
  samples.SetCommonLabels({{"disk", PrintableText(disk)}});
  std::string why;
  const v1::ServerHealth health = heartbeater.Health(&why);
  for (const auto& [state, name] : {std::pair(v1::SERVER_HEALTH_OK, "ok"),
                                    {v1::SERVER_HEALTH_LOADING, "loading"},
                                    {v1::SERVER_HEALTH_DEGRADED, "degraded"},
                                    {v1::SERVER_HEALTH_FAILED, "failed"}}) {
    samples.Gauge("ballast_disk_health", "1 for the state that the disk is in.", health == state,
                  {{"state", name}});
  }

  if (const std::optional<StoreUsage>& seen = heartbeater.disk().usage();
      seen.has_value() && seen->space.has_value()) {
    const StoreUsage usage = store.UsageSince(*seen);
    samples.Gauge("ballast_disk_capacity_bytes", "Size of the file system, or --capacity-bytes.",
                  usage.capacity_bytes);
    const uint64_t reclaimable =
        std::min(usage.chunk_bytes, heartbeater.DeletedBytes() + store.compacting_bytes());
    samples.Gauge(
        "ballast_disk_available_bytes", "Space for new chunks, free or reclaimable.",
        usage.chunk_bytes_max - std::min(usage.chunk_bytes_max, usage.chunk_bytes - reclaimable));
    samples.Gauge("ballast_disk_reclaimable_bytes",
                  "Space of deleted objects that writes can take.", reclaimable);
    samples.Gauge("ballast_disk_stored_bytes", "Space that chunks take.", usage.chunk_bytes);
    samples.Gauge("ballast_disk_chunks", "Replicas and fragments on the disk.", usage.chunk_count);
    samples.Gauge("ballast_disk_corrupt_chunks", "Those of them that are known to be damaged.",
                  usage.corrupt_count);
  }

  const StoreCounters counters = store.counters();
  samples.Counter("ballast_disk_reads_total", "Reads of a chunk or part of one by clients.",
                  counters.reads);
  samples.Counter("ballast_disk_writes_total", "Chunks stored, including copies.", counters.writes);
  samples.Counter("ballast_disk_written_bytes_total", "Bytes of those chunks.",
                  counters.written_bytes);
  for (const auto& [errors, kind] : {std::pair(counters.read_errors, "read"),
                                     {counters.write_errors, "write"},
                                     {counters.checksum_errors, "checksum"}}) {
    samples.Counter("ballast_disk_errors_total", "Failed writes, and chunks found damaged.", errors,
                    {{"kind", kind}});
  }
}

void CollectScrubMetrics(const std::string& disk, const Scrubber& scrubber,
                         metrics::Samples& samples) {
  samples.SetCommonLabels({{"disk", PrintableText(disk)}});
  const Scrubber::Progress progress = scrubber.progress();
  samples.Gauge("ballast_scrub_period_seconds", "Time within which every chunk is to be verified.",
                absl::ToInt64Seconds(progress.period));
  samples.Gauge("ballast_scrub_oldest_age_seconds",
                "Running time since the least recently verified chunk was verified.",
                absl::ToInt64Seconds(progress.oldest_age));
  samples.Counter("ballast_scrub_verified_chunks_total", "Chunks that the scrubber found intact.",
                  progress.verified);
  samples.Counter("ballast_scrub_errors_total",
                  "Chunks that the scrubber found damaged or could not read.", progress.errors);
}

}  // namespace ballast::chunkserver
