// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "client/public/cancellation.h"
#include "common/rpc/channel_pool.h"
#include "tools/import/minio/disk_files.h"

namespace ballast::standalone {

// The disks of a distributed MinIO, through the MinioFiles service of each machine. A path is a
// machine's cluster address followed by the path there. Thread-safe.
class RemoteDisks final : public s3::importer::minio::DiskFiles {
 public:
  struct Options {
    std::string cluster_id;
    std::vector<std::string> hosts;
    bool consumes = false;
    bool minio_may_run = false;
    std::string own_host = {};                                  // its disks are read without a call
    std::optional<std::string> wrapping_key_id = std::nullopt;  // absent: any will do
  };
  // `cancel` outlives it.
  RemoteDisks(Options options, const client::Cancellation& cancel);

  std::vector<s3::importer::minio::FileResult> Run(
      absl::Span<const s3::importer::minio::FileStep> steps) override;

  // Asks each machine once, and returns the disks of all. UNAVAILABLE names one that does not respond,
  // still runs MinIO, has another key, or does not consume although this one does.
  absl::StatusOr<std::vector<std::string>> Poll();
  // The newest LastMinioWrite that Poll has seen. It also rises with a write under a slower clock.
  int64_t last_write() const;
  // Whether a machine has failed to respond since the previous call.
  bool TakeOutage();

 private:
  // Logs it now and then, and returns it as UNAVAILABLE.
  absl::Status NoteOutage(const std::string& host, const absl::Status& failure);

  const Options options_;
  const client::Cancellation& cancel_;
  ChannelPool channels_;
  mutable absl::Mutex mu_;
  int64_t last_write_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<std::string, int64_t> last_write_by_host_ ABSL_GUARDED_BY(mu_);
  bool had_outage_ ABSL_GUARDED_BY(mu_) = false;
  std::optional<SteadyTime> next_log_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::standalone
