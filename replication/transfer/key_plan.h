// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

// What remains to be copied of one key, given its versions in both stores. Pure.
//
// Not every version id can be kept, so a copy is recognized by its modification time, size and ETag.

namespace ballast::s3::importer {

enum class Versioning { kOff, kEnabled, kSuspended };

inline constexpr char kNullVersion[] = "null";

struct StoredVersion;

// A version or delete marker.
struct Entry {
  std::string version_id = kNullVersion;
  bool is_marker = false;
  int64_t modified_unix_ms = 0;
  uint64_t size_bytes = 0;
  std::string etag;  // without quotes
  // In the destination, after ApplyOrigin: the ETag in the source, if an import wrote the version.
  std::optional<std::string> origin_etag;
  // Only from MinIO's disks: where it is, and why it cannot be copied (DATA_LOSS, or IsUnconvertible).
  std::shared_ptr<const StoredVersion> stored = nullptr;
  absl::Status obstacle = absl::OkStatus();
  std::optional<std::string> access =
      std::nullopt;               // owner and ACL, as a Ballast lists them to a peer
  bool is_authenticated = false;  // reading verifies its bytes, even if its ETag is no digest

  bool is_null() const { return version_id == kNullVersion; }
};
using History = std::vector<Entry>;  // oldest first

// The header that marks an imported version, and its value for a copy of `source`.
inline constexpr char kOriginHeader[] = "x-amz-ballast-origin";
std::string OriginOf(const Entry& source);
// Ignores an origin with another time than the entry's: a client has copied that object since.
void ApplyOrigin(absl::string_view origin, Entry& entry);

struct PlanOptions {
  Versioning now = Versioning::kOff;     // of the destination bucket
  Versioning at_end = Versioning::kOff;  // of the same, when the import is complete
};

// All numbers are indexes into the histories, in ascending order.
struct KeyPlan {
  std::vector<std::pair<size_t, size_t>> present;  // source and destination
  std::vector<size_t> copy;                        // to write now, in this order
  std::vector<size_t> deferred;                    // to write in another versioning state
  std::vector<size_t> too_old;  // missing, but a newer entry is present and writes only append
  std::vector<size_t> extra;    // entries of the destination that the source does not have
  // If not empty: why the source's newest entry cannot become current. Nothing is then copied.
  std::string conflict;
};

// Never plans a write that replaces or hides a version which no import wrote.
KeyPlan PlanKey(const History& source, const History& destination, const PlanOptions& options);

}  // namespace ballast::s3::importer
