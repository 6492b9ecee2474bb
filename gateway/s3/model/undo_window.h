// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/types/buckets.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/undo_window_text.h"
#include "protos/history.pb.h"

// A bucket's undo window (docs/operations/undo.md), and which deleted entries are its own. Pure.

namespace ballast::s3 {

// Of Bucket::undo. DATA_LOSS.
absl::StatusOr<UndoWindow> UndoWindowOf(const Bucket& bucket);
std::string EncodeUndoWindow(UndoWindow window);

// The times during which the bucket had its name, alternately from and until, both inclusive. The last period
// has no end while the bucket exists. Never empty.
std::vector<uint64_t> PeriodsOf(const Bucket& bucket);
bool IsInPeriods(const std::vector<uint64_t>& periods, uint64_t unix_ms);

// Selects one bucket's deleted entries from those of its name.
struct EntryOwner {
  std::vector<uint64_t> periods;
  uint64_t deleted_revision = 0;  // if the bucket is deleted, or was restored
  bool any_period = false;
  std::set<std::string> other_buckets = {};  // for kUnbucketed: all that exist

  bool Covers(absl::string_view key) const {
    return !other_buckets.contains(std::string(BucketOfKey(key)));
  }
  bool Owns(const v1::DeletedEntry& entry) const {
    if (!Covers(entry.object().key())) return false;
    if (any_period) return true;
    return entry.deleted_revision() != 0 ? entry.deleted_revision() == deleted_revision
                                         : IsInPeriods(periods, entry.removed_unix_ms());
  }
};

}  // namespace ballast::s3
