// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "catalog/usage/ledger.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/env/periodic_job.h"
#include "common/metrics/samples.h"
#include "s3/observe/request_record.h"

namespace ballast::s3 {

// Counts the requests of one endpoint by bucket and by access key, for the ledger and the metrics. It
// counts only buckets and keys that exist, so clients cannot make it grow. A request costs two lookups in
// memory; a job adds the sums to the ledger, and keeps them while that fails.
//
// Thread-safe. `client` outlives it.
class UsageMeter final : public RequestObserver {
 public:
  UsageMeter(client::Client& client, bool exports_metrics);
  ~UsageMeter() override { Stop(); }

  void OnRequest(const RequestRecord& record) override;
  // Runs the job now instead of after its interval.
  void Wake() { job_.Wake(); }
  // Stores what is left, if the store responds promptly. Idempotent; calls must not overlap.
  void Stop();

 private:
  // A key has the operation, the name and the owner, with a NUL between them.
  using Counters = absl::flat_hash_map<std::string, usage::Traffic>;
  template <typename Table>
  struct Tables {
    Table buckets;
    Table keys;
  };
  using Batch = Tables<usage::Rows>;

  JobResult Run();
  // Moves `recent_` to `waiting_` and `totals_`.
  void Gather() ABSL_EXCLUSIVE_LOCKS_REQUIRED(sums_mu_);
  absl::Status Flush(const usage::Ledger& ledger);
  absl::Status ForgetDeletedBuckets();
  void Collect(metrics::Samples& samples);

  client::Client& client_;

  absl::Mutex sums_mu_;                                         // which no request waits for
  std::map<int64_t, Batch> waiting_ ABSL_GUARDED_BY(sums_mu_);  // by hour
  // By bucket and operation, since the start.
  std::map<std::string, std::map<std::string, usage::Traffic>> totals_ ABSL_GUARDED_BY(sums_mu_);

  absl::Mutex mu_ ABSL_ACQUIRED_AFTER(sums_mu_);
  std::map<int64_t, Tables<Counters>> recent_ ABSL_GUARDED_BY(mu_);  // by hour
  std::string key_ ABSL_GUARDED_BY(mu_);                             // saves allocations

  // Used by the job. A record may already have a batch that failed, so it is repeated unchanged.
  std::map<int64_t, Batch> sending_;  // the first one is writer_.batch()
  usage::Writer writer_;
  int64_t begun_hour_ = 0;

  client::Cancellation stop_;
  std::optional<metrics::Source> source_;
  PeriodicJob job_;
};

}  // namespace ballast::s3
