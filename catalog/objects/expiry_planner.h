// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "catalog/buckets/expiry_clock.h"
#include "catalog/documents/lifecycle_rules.h"
#include "client/object/versions.h"

namespace ballast::s3 {

// Decides what one lifecycle rule deletes, from a bucket's entries in the order of ListVersions. Each
// deletion carries the conditions on which it was decided, so that the master checks them again. Memory does
// not depend on the number of versions. Pure.
class ExpiryPlanner {
 public:
  ExpiryPlanner(LifecycleRule rule, absl::Time now, ClockHistory clocks = {});

  // False if the rule can delete no entry at this time.
  bool HasWork() const;

  // Both append to `deletions`, which are to be made in order.
  void Add(const v1::ObjectInfo& entry, std::vector<client::Deletion>& deletions);
  void Finish(std::vector<client::Deletion>& deletions);

 private:
  LifecycleRule rule_;
  const absl::Time now_;
  const ClockHistory clocks_;
  std::string key_;
  uint32_t newer_noncurrent_ = 0;
  // The key's current marker, if it is due and no older entry has been kept.
  std::optional<client::Deletion> marker_;
  // The key's object, if it expires with all versions: its deletion by id, and then the ordinary one,
  // which takes effect only if some entry has stayed.
  std::vector<client::Deletion> object_;
};

}  // namespace ballast::s3
