// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/large_buckets.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <set>

#include "common/base/byte_units.h"
#include "common/env/memory_budget.h"
#include "common/env/semaphore.h"
#include "gateway/s3/model/errors.h"

namespace ballast::s3 {
namespace {

constexpr size_t kLargeRecordBytes = KiB(32);
constexpr uint64_t kUsableBytesPerTurn = MiB(128);
constexpr absl::Duration kTurnWaitMax = absl::Seconds(50);

struct LargeBuckets {
  std::atomic<bool> any = false;  // spares most stores the lock
  std::mutex mu;
  std::set<std::string> names;
  Semaphore turns{static_cast<unsigned>(
      std::clamp<uint64_t>(ProcessMemoryBudget().usable_bytes / kUsableBytesPerTurn, 2, 1024))};
};

LargeBuckets& LargeBucketsOfProcess() {
  static auto* const buckets = new LargeBuckets;
  return *buckets;
}

bool IsLargeBucket(const std::string& name) {
  LargeBuckets& large = LargeBucketsOfProcess();
  if (!large.any) return false;
  const std::lock_guard<std::mutex> lock(large.mu);
  return large.names.contains(name);
}

}  // namespace

void NoteBucketRecordBytes(const std::string& name, size_t bytes) {
  LargeBuckets& large = LargeBucketsOfProcess();
  if (bytes < kLargeRecordBytes && !large.any) return;
  const std::lock_guard<std::mutex> lock(large.mu);
  if (bytes < kLargeRecordBytes) {
    large.names.erase(name);
  } else {
    large.names.insert(name);
  }
  large.any = !large.names.empty();
}

absl::Status RunInTurnOfBucket(const std::string& name, absl::FunctionRef<void()> read) {
  const bool waits = IsLargeBucket(name);
  Semaphore& turns = LargeBucketsOfProcess().turns;
  if (waits && !turns.WaitFor(kTurnWaitMax)) {
    return MakeError(kSlowDown, "too many requests read the settings of buckets; retry later");
  }
  read();
  if (waits) turns.Post();
  return absl::OkStatus();
}

}  // namespace ballast::s3
