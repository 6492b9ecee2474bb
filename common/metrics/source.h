// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/env/executor.h"
#include "common/metrics/samples.h"

namespace ballast::metrics {

// How long a scrape waits for all executors together.
inline constexpr absl::Duration kCollectTimeout = absl::Milliseconds(500);

// Adds a function to the metrics of this process, for as long as this object lives. The function
// reads existing state at scrape time. It must not block, and its cost must not grow with the number
// of objects or chunks.
//
// Lifetime: the destructor waits for a running call, and none starts after it.
class Source {
 public:
  using Collect = std::function<void(Samples&)>;

  // `collect` runs on the thread of a scrape.
  explicit Source(Collect collect);
  // `collect` runs on `executor`, which outlives this object. If that does not happen in time, the
  // scrape omits its samples and reports ballast_collector_success{collector=name} as 0. At most one
  // task is queued, however many scrapes there are. Several sources may share a name.
  Source(std::string name, Executor& executor, Collect collect);
  ~Source();
  Source(const Source&) = delete;
  Source& operator=(const Source&) = delete;

  class Entry;

 private:
  const std::shared_ptr<Entry> entry_;
};

// The samples of all sources. Thread-safe.
std::vector<prometheus::MetricFamily> CollectAll(absl::Duration timeout = kCollectTimeout);

}  // namespace ballast::metrics
