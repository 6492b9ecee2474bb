// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "protos/history.pb.h"
#include "protos/object_info.pb.h"

namespace ballast::s3 {

// Finds when the last deletion of a folder or a bucket began. S3 has no request for one, so it is the
// last series of deletions without a pause. Undoing it does not change the result.
//
// For each key it takes the entries and then the deleted entries, both newest first. Pure.
class LastDeletion {
 public:
  // Longer than the pauses of a client that deletes batch after batch, also during an election.
  static constexpr uint64_t kPauseMs = 30'000;

  // Later deletions are ignored.
  explicit LastDeletion(uint64_t until_unix_ms = UINT64_MAX) : until_unix_ms_(until_unix_ms) {}

  void AddEntry(const v1::ObjectInfo& entry);
  void AddDeleted(const v1::DeletedEntry& deleted);
  void FinishKey();

  // None if nothing was deleted.
  std::optional<uint64_t> BeginUnixMs() const;

 private:
  struct Times {
    uint64_t first_unix_ms = UINT64_MAX;
    uint64_t last_unix_ms = 0;
  };

  void Add(uint64_t unix_ms);

  const uint64_t until_unix_ms_;
  std::map<uint64_t, uint64_t> markers_;  // of the key: when they were written, by generation
  std::map<uint64_t, Times> times_;       // by time / kPauseMs
};

}  // namespace ballast::s3
