// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "client/client.h"
#include "client/recent_values.h"

namespace ballast::s3 {

struct Bucket {
  std::string name;
  uint64_t created_unix_ms = 0;
  bool public_read = false;
  // As clients gave them, checked: XML; empty: none.
  std::string cors;
  std::string lifecycle;
  std::string tagging;
};

// Buckets: one small object each, below kReservedPrefix, as JSON. The objects of bucket B are called B/KEY, which
// is what `ballast ls B/` shows.
//
// Guarantees: a change holds everywhere within a second: Find remembers a bucket for that long, though not that
// there is none. Concurrency: thread-safe. Failure: NoSuchBucket, InvalidBucketName, and the client's.
class Buckets {
 public:
  explicit Buckets(client::Client& client) : client_(client) {}

  absl::StatusOr<Bucket> Find(const std::string& name);
  // By name.
  absl::StatusOr<std::vector<Bucket>> List();
  // OK also if it is there; `fresh` is then what there was.
  absl::Status Create(const Bucket& fresh);
  // BucketNotEmpty.
  absl::Status Delete(const std::string& name);
  // Reads, changes and stores it, again if somebody else was quicker.
  absl::Status Change(const std::string& name, const std::function<void(Bucket&)>& change);

 private:
  absl::StatusOr<std::pair<Bucket, uint64_t>> Load(const std::string& name);  // and its generation
  absl::Status Store(const Bucket& bucket, uint64_t generation);

  client::Client& client_;
  client::RecentValues<Bucket> known_;
};

}  // namespace ballast::s3
