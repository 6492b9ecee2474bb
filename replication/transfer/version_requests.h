// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "catalog/documents/tags.h"
#include "replication/transfer/store.h"
#include "replication/transfer/verified_upload.h"

// How a version and its attributes become requests, for imports, replication and restores alike.
// A parameter `version` or `copy` names a version in a store.

namespace ballast::s3::importer {

// A store would extract an archive that is written with it, so no copy has it.
inline constexpr char kExtractHeader[] = "x-amz-meta-snowball-auto-extract";

// Whether an import keeps the header with this name in lower case as it is.
bool IsCopiedHeader(absl::string_view name);

struct VersionLock {
  std::string mode;  // empty: no retention, or one that has ended
  absl::Time until = absl::InfinitePast();
  bool held = false;

  // Ignores a retention that might have ended when it arrives.
  void SetRetention(std::string new_mode, absl::Time new_until);
  bool is_locked() const { return held || !mode.empty(); }
};

// What a copy gets from its original.
struct VersionAttributes {
  Headers description;  // what passes as it is
  Tags tags;
  Headers access;  // owner and ACL, in a form that the destination takes
  VersionLock lock;
  Headers encryption;  // as in a response to GET; empty: the destination need not encrypt
};

// Adds to `headers` what makes the destination encrypt as `mode` says, or refuses the copy.
using Encrypt = absl::FunctionRef<absl::Status(const Headers& mode, Headers& headers)>;

// For PutObject or CreateMultipartUpload. Errors: those of `encrypt`.
absl::StatusOr<Headers> CreationHeaders(const VersionAttributes& attributes, Encrypt encrypt);

// Asks a Ballast to give a new version or marker the time of its original, and its id if that can be kept.
void KeepTimeAndId(uint64_t modified_unix_ms, const std::string& version_id, Headers& headers);

// Gives `upload`, whose parts are planned, the checksum among `headers` that the destination can
// verify, if there is one. `keeps_parts`: they are those of the original.
void KeepChecksum(const Headers& headers, bool keeps_parts, Upload& upload);

// Has the destination verify the CRC that a Ballast has computed when the original was written.
void VerifyByCrc32c(uint32_t crc32c, Upload& upload);

// Requires: size > 0.
void SetRange(uint64_t offset, uint64_t size, StoreRequest& get);

// The attributes that can change within a version.

absl::StatusOr<VersionLock> ReadLock(Store& store, const StoreRequest& version);
// Empty in a store that has no tags.
absl::StatusOr<Tags> ReadTags(Store& store, const StoreRequest& version);

StoreRequest TagsRequest(const StoreRequest& copy, const Tags& tags);
// Ends a retention in governance mode.
StoreRequest EndRetentionRequest(const StoreRequest& copy);

// The requests, in order, that make a retention at least as long and as strict as the wanted one,
// and set a wanted legal hold. Only with `releases_hold` do they remove one that is not wanted.
std::vector<StoreRequest> PlanLock(const StoreRequest& copy, const VersionLock& wanted,
                                   const VersionLock& found, bool releases_hold);

}  // namespace ballast::s3::importer
