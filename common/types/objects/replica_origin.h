// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

// How the two ends of a replication name an entry (docs/design/replication.md#delivery).

namespace ballast {

// Tells a bucket from those of other stores, and from the others of its own: 16 hexadecimal digits.
std::string BucketIdOf(absl::string_view cluster_id, absl::string_view bucket);
bool IsBucketId(absl::string_view text);

// Where and when a version was first written. A replica of a replica keeps it.
struct ReplicaOrigin {
  std::string bucket_id;
  uint64_t generation = 0;
  uint64_t unix_ms = 0;        // because a restored store may use a generation again
  std::string sender_id = "";  // the bucket that passed it on; empty: the first one sent it itself

  bool CameFrom(absl::string_view id) const {
    return !id.empty() && (bucket_id == id || sender_id == id);
  }
  // Both compare entries of one key.
  bool IsSameEntry(const ReplicaOrigin& other) const {
    return bucket_id == other.bucket_id && generation == other.generation &&
           unix_ms == other.unix_ms;
  }
  // False if their order is not certain.
  bool Precedes(const ReplicaOrigin& other) const {
    return bucket_id == other.bucket_id && generation <= other.generation &&
           unix_ms <= other.unix_ms && !IsSameEntry(other);
  }

  std::string Text() const;
  static std::optional<ReplicaOrigin> Parse(absl::string_view text);
};

// The content of Receipt.remote_version_id.
struct ReceiptText {
  std::string version_id;  // at the destination
  std::string bucket_id;   // empty unless the destination is a Ballast

  std::string Text() const;
  static ReceiptText Parse(absl::string_view text);
};

}  // namespace ballast
