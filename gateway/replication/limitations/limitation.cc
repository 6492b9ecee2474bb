// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/limitations/limitation.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "gateway/transfer/store.h"

namespace ballast::replication {
namespace {

constexpr LimitationRow kLimitationRows[] = {
    {Limitation::kVersions, "versions", "older versions", "only the newest is kept"},
    {Limitation::kLocks, "locks", "object lock", "locked versions fail"},
    {Limitation::kTags, "tags", "tags", "objects arrive without them"},
    {Limitation::kAcls, "acls", "object ACLs",
     "the remote bucket's settings decide who reads private objects"},
    {Limitation::kEncryption, "encryption", "SSE-S3",
     "encrypted objects are sent only with --allow-plaintext"},
    {Limitation::kNamedKeys, "named_keys", "KMS key names",
     "objects get the remote bucket's default KMS key, and fail if it has none"},
    {Limitation::kLargeMetadata, "large_metadata", "large metadata",
     "the largest entries are left out until the rest fits, although applications may need them"},
    {Limitation::kRedirects, "redirects", "website redirects", "objects arrive without them"},
    {Limitation::kChecksums, "checksums", "checksums", "MD5 still protects each transfer"},
    {Limitation::kUnequalParts, "unequal_parts", "unequal parts",
     "such objects get equal parts and another ETag"},
    {Limitation::kConditions, "conditions", "conditional writes",
     "a simultaneous write by another client may be overwritten"},
};

constexpr absl::string_view kUnsupportedCodes[] = {"AccessControlListNotSupported",
                                                   "InvalidArgument",
                                                   "InvalidEncryptionAlgorithmError",
                                                   "InvalidRequest",
                                                   "MetadataTooLarge",
                                                   "NotImplemented",
                                                   "NotSupported",
                                                   "UnsupportedArgument",
                                                   "XNotImplemented"};

}  // namespace

absl::Span<const LimitationRow> LimitationRows() { return kLimitationRows; }

const LimitationRow& RowOf(Limitation limitation) {
  return *absl::c_find_if(kLimitationRows,
                          [&](const LimitationRow& row) { return row.limitation == limitation; });
}

bool IsUnsupported(const absl::Status& refusal) {
  return (absl::IsUnimplemented(refusal) || absl::IsInvalidArgument(refusal)) &&
         absl::c_linear_search(kUnsupportedCodes, s3::importer::ErrorCodeOf(refusal));
}

Limitations DocumentedLimitations(absl::string_view url) {
  return absl::EndsWithIgnoreCase(absl::StripSuffix(url, ":443"), ".r2.cloudflarestorage.com")
             ? Limitations{Limitation::kUnequalParts}
             : Limitations();
}

}  // namespace ballast::replication
