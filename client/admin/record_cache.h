// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"

namespace ballast::client {

// The decoded records of one reserved directory, each as it was at most a second ago. While many of them are in use,
// one listing confirms all whose generation is unchanged, which is much cheaper than reading each again. A caller of
// Find makes that listing. Bounded, because anybody may ask for names that do not exist. Thread-safe.
class RecordCache {
 public:
  RecordCache(Client& client, absl::string_view directory);

  // `read(generation)` returns a StatusOr<Value>, and sets the generation of the record that it came from. Null if
  // that is NOT_FOUND. All calls use the same Value.
  template <typename Value, typename Read>
  absl::StatusOr<std::shared_ptr<const Value>> Find(absl::string_view name, SteadyTime now,
                                                    Read read) {
    const auto load = [&read](uint64_t& generation) -> absl::StatusOr<Shared> {
      ASSIGN_OR_RETURN(Value value, read(generation));
      return Shared(std::make_shared<const Value>(std::move(value)));
    };
    ASSIGN_OR_RETURN(Shared value, FindShared(name, now, load));
    return std::static_pointer_cast<const Value>(std::move(value));
  }

  // Later calls of Find see the changes that were made before this one.
  void Forget();

 private:
  using Shared = std::shared_ptr<const void>;
  struct Entry {
    Shared value;
    uint64_t generation = 0;
    SteadyTime valid_until;
    uint64_t resets = 0;   // the value of resets_ before it was read or confirmed
    uint64_t used_in = 0;  // a period
  };

  absl::StatusOr<Shared> FindShared(absl::string_view name, SteadyTime now,
                                    absl::FunctionRef<absl::StatusOr<Shared>(uint64_t&)> load);
  // Whether a listing is due and worth its cost. Begins the next period when it is time.
  bool ShouldList(SteadyTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void CountUse(Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Confirm(SteadyTime now, uint64_t resets);

  Client& client_;
  const std::string prefix_;
  absl::Mutex mu_;
  absl::flat_hash_map<std::string, Entry> entries_ ABSL_GUARDED_BY(mu_);
  uint64_t resets_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t period_ ABSL_GUARDED_BY(mu_) = 0;
  SteadyTime period_ends_ ABSL_GUARDED_BY(mu_);
  size_t used_ ABSL_GUARDED_BY(mu_) = 0;    // existing records, in this period
  size_t listed_ ABSL_GUARDED_BY(mu_) = 0;  // by the latest listing
  bool period_listed_ ABSL_GUARDED_BY(mu_) = false;
  bool listing_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace ballast::client
