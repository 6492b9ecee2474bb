// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gateway/s3/model/tags.h"
#include "gateway/transfer/http_client.h"
#include "gateway/transfer/store.h"

// The attributes that can change within a version. `version` names one in a store.

namespace ballast::s3::importer {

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
