// SPDX-License-Identifier: Apache-2.0
#include "client/admin/record_cache.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/master/cache_age.h"
#include "common/env/memory_budget.h"
#include "common/types/reserved_keys.h"

namespace ballast::client {
namespace {

// Leaves a listing the time to end before the entries expire.
constexpr absl::Duration kConfirmPeriod = absl::Milliseconds(900);
// A cache holds one record for so many bytes of the metadata cache: about 100,000 at most.
constexpr size_t kCacheBytesPerRecord = 2000;
constexpr size_t kUsedRecordsForListingMin = 200;
// About how many listed records cost as much as one that is read.
constexpr size_t kListedPerRead = 16;

}  // namespace

RecordCache::RecordCache(Client& client, absl::string_view directory)
    : client_(client), prefix_(absl::StrCat(kReservedPrefix, directory, "/")) {}

void RecordCache::Forget() {
  const absl::MutexLock lock(&mu_);
  ++resets_;
}

absl::StatusOr<RecordCache::Shared> RecordCache::FindShared(
    absl::string_view name, SteadyTime now,
    absl::FunctionRef<absl::StatusOr<Shared>(uint64_t&)> load) {
  uint64_t resets = 0;
  bool lists = false;
  {
    const absl::MutexLock lock(&mu_);
    resets = resets_;
    lists = ShouldList(now);
    const auto found = entries_.find(name);
    if (!lists && found != entries_.end() && CacheAge::IsValid(found->second.valid_until, now) &&
        found->second.resets == resets) {
      CountUse(found->second);
      return found->second.value;
    }
  }
  if (lists) Confirm(now, resets);
  uint64_t generation = 0;
  const absl::StatusOr<Shared> value = load(generation);
  if (!absl::IsNotFound(value.status())) RETURN_IF_ERROR(value.status());
  const absl::MutexLock lock(&mu_);
  if (entries_.size() >= ProcessMemoryBudget().metadata_cache_bytes / kCacheBytesPerRecord) {
    entries_.clear();
  }
  Entry& entry = entries_[name];
  entry = {value.value_or(nullptr), value.ok() ? generation : 0, now + CacheAge::kMax, resets,
           entry.used_in};
  CountUse(entry);
  return entry.value;
}

bool RecordCache::ShouldList(SteadyTime now) {
  const bool due = now >= period_ends_;
  if (now >= period_ends_ + kConfirmPeriod) used_ = 0;  // after a pause
  // When use picks up, the first listing does not wait for the period's end.
  const bool lists = (due || !period_listed_) && !listing_ &&
                     used_ >= std::max(kUsedRecordsForListingMin, listed_ / kListedPerRead);
  if (due || lists) {
    ++period_;
    period_ends_ = now + kConfirmPeriod;
    period_listed_ = lists;
    used_ = 0;
  }
  listing_ |= lists;
  return lists;
}

void RecordCache::CountUse(Entry& entry) {
  if (entry.value != nullptr && std::exchange(entry.used_in, period_) != period_) ++used_;
}

// After a failure, the entries expire and are read one by one.
void RecordCache::Confirm(SteadyTime now, uint64_t resets) {
  ListOptions options;
  options.prefix = prefix_;
  size_t listed = 0;
  for (bool more = true; more;) {
    const absl::StatusOr<ListResult> page = client_.List(options);
    if (!page.ok() || page->objects.empty()) break;
    more = page->more;
    options.start_after = page->objects.back().key();
    listed += page->objects.size();
    const absl::MutexLock lock(&mu_);
    for (const v1::ObjectInfo& object : page->objects) {
      const auto found = entries_.find(absl::string_view(object.key()).substr(prefix_.size()));
      if (found == entries_.end() || found->second.generation != object.generation() ||
          found->second.resets > resets)
        continue;
      found->second.valid_until = std::max(found->second.valid_until, now + CacheAge::kMax);
      found->second.resets = resets;
    }
  }
  const absl::MutexLock lock(&mu_);
  listed_ = listed;
  listing_ = false;
}

}  // namespace ballast::client
