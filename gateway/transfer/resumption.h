// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "common/base/byte_units.h"
#include "gateway/transfer/store.h"
#include "gateway/transfer/verified_upload.h"

// What lets a later attempt continue an upload (docs/internals/protocols/delivery.md#resuming).

namespace ballast::s3::importer {

// A larger object is sent in parts, even if it was stored by one PUT.
inline constexpr uint64_t kUnsplitBytesMax = MiB(32);

// Turns one PUT into parts. A Ballast still stores the same ETag and checksum. Pure.
void SplitUpload(Upload& upload);

// False if sending everything again costs about as much as finding out what has arrived. Pure.
bool IsWorthResuming(const Upload& upload);

// 32 hex digits that differ unless the parts of one upload may be used for the other. The attributes
// must identify the version, as an origin does. Pure.
std::string FingerprintOf(const Upload& upload);

struct StoredPart {
  uint64_t size_bytes = 0;
  std::string etag;  // without quotes
};
using StoredParts = std::map<uint64_t, StoredPart>;  // by number

// `upload` has the key and the uploadId.
absl::StatusOr<StoredParts> ListStoredParts(Store& store, const StoreRequest& upload);

// The id of an upload to this key of a Ballast that was begun with this fingerprint; empty if there is none.
absl::StatusOr<std::string> FindUploadByFingerprint(Store& store, const StoreRequest& object,
                                                    const std::string& fingerprint);

}  // namespace ballast::s3::importer
