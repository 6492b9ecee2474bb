// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "catalog/documents/tags.h"
#include "common/base/byte_units.h"
#include "replication/transfer/http_client.h"
#include "replication/transfer/store.h"
#include "s3/body/checksum.h"

namespace ballast::s3::importer {

// A version to be written to a store.
struct Upload {
  // How the MD5 of a part is obtained, or that of a whole object without `etag`.
  enum class Hashing {
    kNone,           // the destination's MD5s are compared with `etag`, if there is one
    kWhileSending,   // and compared with the ETag of the response
    kBeforeSending,  // the bytes are read twice, and also sent with Content-MD5
  };

  StoreRequest object;  // its bucket and key
  Headers attributes = {};
  Headers condition = {};  // of the request that creates the version
  uint64_t size_bytes = 0;
  std::vector<uint64_t> parts = {};  // their sizes; empty: one PUT
  std::string etag = "";             // the digest that the bytes must have; empty: unknown
  std::optional<ChecksumKind> checksum_kind =
      std::nullopt;  // the destination verifies and keeps it
  std::string checksum = "";
  Hashing hashing = Hashing::kWhileSending;
  // It honors every condition, and its ETags are digests even if it encrypts.
  bool to_ballast = true;
  absl::Duration abort_max = absl::Seconds(10);  // for aborting an upload that has failed

  std::function<absl::StatusOr<std::unique_ptr<HttpResponse>>(uint64_t offset, uint64_t size)>
      read = nullptr;
  // Called before these bytes are sent, and with 0 before the last request. Its error ends the upload.
  std::function<absl::Status(uint64_t bytes)> admit = nullptr;
  // Called with the id of a new upload in parts before its first part; its error ends the upload. Called with an empty id
  // once that is completed or aborted. May be null.
  std::function<absl::Status(const std::string& id)> on_upload = nullptr;
  // Parts are sent in parallel while the process has fewer threads than this that send parts. Above 1,
  // `read` and `admit` must be thread-safe.
  uint32_t part_senders_max = 1;

  Headers whole_digests =
      {};  // from SplitUpload: what a Ballast stores instead of the digests of parts
  // An upload with the same FingerprintOf, which is continued if its parts can be listed; empty: none.
  std::string resumed_id = "";
  // Whether the parts stay at the destination after this error. Null: the upload is always aborted.
  std::function<bool(const absl::Status& error)> keeps_parts = nullptr;
  // Of a request once there are parts, if the store allows fewer: another attempt may read them all again.
  uint32_t retries_min = 0;
  std::function<void()> on_part = nullptr;  // one more has arrived; may be null
};

struct Uploaded {
  std::string version_id;  // kNullVersion if the destination gave none
  std::string etag;        // without quotes
};

// Writes the version with plain bodies of known length. Bytes that contradict the ETag or the checksum never become a
// version, and one that arrives damaged is deleted again if that cannot delete another.
//
// Errors: those of the store and of the callbacks; DATA_LOSS for wrong bytes. After UNAVAILABLE the version may exist.
absl::StatusOr<Uploaded> SendUpload(Store& destination, const Upload& upload);

// If-Match on the destination's newest entry, which may be null; If-None-Match unless that is a version.
Headers ConditionOn(const Entry* current);

// What lets a later attempt continue an upload (docs/design/replication.md#delivery).

// A larger object is sent in parts, even if it was stored by one PUT.
inline constexpr uint64_t kUnsplitBytesMax = MiB(32);

// Turns one PUT into parts. A Ballast still stores the same ETag and checksum. Pure.
void SplitUpload(Upload& upload);

// False if sending everything again costs about as much as finding out what has arrived. Pure.
bool IsWorthResuming(const Upload& upload);

// 32 hex digits that differ unless the parts of one upload may be used for the other. The attributes
// must identify the version, as an origin does. Pure.
std::string FingerprintOf(const Upload& upload);

// The id of an upload to this key of a Ballast that was begun with this fingerprint; empty if there is none.
absl::StatusOr<std::string> FindUploadByFingerprint(Store& store, const StoreRequest& object,
                                                    const std::string& fingerprint);

// How a version and its attributes become requests, for imports, replication and restores alike.
// A parameter `version` or `copy` names a version in a store.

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
