// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "catalog/documents/tags.h"
#include "replication/transfer/http_client.h"
#include "replication/transfer/report.h"
#include "replication/transfer/store.h"

namespace ballast::s3::importer {

// Streams one version or marker of the source into the destination, counts it, and returns the new
// entry. `current` is the destination's newest entry, or null; the write is conditional on it.
// Bytes that contradict the source's ETag or checksum never become a version.
//
// Errors: those of RemoteStore; DATA_LOSS for wrong bytes; ABORTED or NOT_FOUND if either side has
// changed. After UNAVAILABLE the entry may have been written.
absl::StatusOr<Entry> CopyEntry(const BucketJob& job, const std::string& key, const Entry& entry,
                                const Entry* current);

// Checks that the source would send the version.
absl::Status ProbeEntry(const BucketJob& job, const std::string& key, const Entry& entry);

// Whether an error of these functions says that the version is encrypted with SSE-C.
bool NeedsCustomerKey(const absl::Status& status);

// The attributes that can change within a version. `version` names one in a store.

struct VersionLock {
  std::string mode;  // empty: no retention, or one that has ended
  absl::Time until = absl::InfinitePast();
  bool held = false;

  // Ignores a retention that might have ended when it arrives.
  void SetRetention(std::string new_mode, absl::Time new_until);
  // For a request that creates a version.
  void AddTo(Headers& headers) const;
};

absl::StatusOr<VersionLock> ReadLock(Store& store, const StoreRequest& version);
// Empty in a store that has no tags.
absl::StatusOr<Tags> ReadTags(Store& store, const StoreRequest& version);

StoreRequest AttributeRequest(const StoreRequest& version, const char* subresource,
                              std::string document);
StoreRequest LegalHoldRequest(const StoreRequest& version, bool held);
// Makes a retention at least as long and as strict as the wanted one. Absent if it already is.
std::optional<StoreRequest> PlanRetention(const StoreRequest& version, const VersionLock& wanted,
                                          const VersionLock& found);

}  // namespace ballast::s3::importer
