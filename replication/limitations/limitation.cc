// SPDX-License-Identifier: Apache-2.0
#include "replication/limitations/limitation.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "replication/transfer/etags.h"
#include "replication/transfer/store.h"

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

namespace {

using s3::importer::RefusalTopic;
using s3::importer::Upload;

// How a refusal names its cause. The first that applies counts.
constexpr std::pair<RefusalTopic, Limitation> kNamedCauses[] = {
    {RefusalTopic::kTags, Limitation::kTags},
    {RefusalTopic::kAcls, Limitation::kAcls},
    {RefusalTopic::kRedirects, Limitation::kRedirects},
    {RefusalTopic::kChecksums, Limitation::kChecksums},
    {RefusalTopic::kLargeMetadata, Limitation::kLargeMetadata},
    {RefusalTopic::kParts, Limitation::kUnequalParts},
};

bool EqualizeParts(Upload& upload) {
  const std::vector<uint64_t>& parts = upload.parts;
  if (parts.size() < 2 ||
      (parts.back() <= parts[0] && std::equal(parts.begin() + 1, parts.end() - 1, parts.begin()))) {
    return false;
  }
  upload.parts = s3::importer::EvenParts(upload.size_bytes);
  upload.etag.clear();
  if (absl::StrContains(upload.checksum, '-')) upload.checksum_kind.reset();
  return true;
}

// To R2's limit if it is above that, and otherwise to Amazon's; by at least one entry.
bool ShrinkMetadata(s3::importer::Headers& headers) {
  std::vector<std::pair<size_t, std::string>> removable;
  size_t total = 0;
  for (const auto& [header, value] : headers) {
    absl::string_view name = header;
    if (!absl::ConsumePrefix(&name, "x-amz-meta-")) continue;
    total += name.size() + value.size();
    // Amazon's encryption clients cannot decrypt an object without their entries.
    if (!absl::StartsWith(name, "ballast-") && !absl::StartsWith(name, "x-amz-"))
      removable.emplace_back(name.size() + value.size(), header);
  }
  const size_t limit = total > KiB(8) ? KiB(8) : KiB(2);
  absl::c_sort(removable, std::greater<>());
  for (const auto& [size, header] : removable) {
    headers.erase(header);
    total -= size;
    if (total <= limit) break;
  }
  return !removable.empty();
}

bool RemoveFromUpload(Limitation what, Upload& upload) {
  switch (what) {
    case Limitation::kTags:
      return upload.attributes.erase("x-amz-tagging") != 0;
    case Limitation::kAcls:
      return upload.attributes.erase("x-amz-acl") != 0;
    case Limitation::kRedirects:
      return upload.attributes.erase("x-amz-website-redirect-location") != 0;
    case Limitation::kChecksums:
      return std::exchange(upload.checksum_kind, std::nullopt).has_value();
    case Limitation::kConditions:
      return !std::exchange(upload.condition, s3::importer::Headers()).empty();
    case Limitation::kLargeMetadata:
      return ShrinkMetadata(upload.attributes);
    case Limitation::kUnequalParts:
      return EqualizeParts(upload);
    default:
      return false;
  }
}

bool IsGeneralRefusal(Limitation cause, const absl::Status& refusal) {
  if (cause == Limitation::kUnequalParts) return Mentions(refusal, RefusalTopic::kEqualParts);
  // A store may lack only one algorithm.
  return cause != Limitation::kChecksums && IsUnsupported(refusal) &&
         (absl::IsUnimplemented(refusal) || Mentions(refusal, RefusalTopic::kUnsupportedHeader));
}

}  // namespace

Limitations ReduceInAdvance(const Limitations& lacks, Upload& upload) {
  Limitations removed;
  for (const Limitation one : lacks) {
    if (one != Limitation::kAcls && one != Limitation::kLargeMetadata &&
        RemoveFromUpload(one, upload)) {
      removed.insert(one);
    }
  }
  return removed;
}

std::optional<Reduction> ReduceAfter(const absl::Status& refusal, Upload& upload) {
  std::vector<Limitation> suspects;
  if (absl::IsUnimplemented(refusal) || absl::IsInvalidArgument(refusal)) {
    for (const auto& [topic, cause] : kNamedCauses) {
      if (Mentions(refusal, topic) && RemoveFromUpload(cause, upload))
        return Reduction{cause, /*is_named=*/true, IsGeneralRefusal(cause, refusal)};
    }
    if (absl::IsUnimplemented(refusal)) suspects.push_back(Limitation::kConditions);
    suspects.push_back(Limitation::kChecksums);
    suspects.push_back(Limitation::kAcls);
    if (absl::IsUnimplemented(refusal) && IsUnsupported(refusal)) {
      suspects.push_back(Limitation::kRedirects);
      suspects.push_back(Limitation::kTags);
    }
  }
  if (absl::IsPermissionDenied(refusal)) suspects.push_back(Limitation::kAcls);
  for (const Limitation suspect : suspects) {
    if (RemoveFromUpload(suspect, upload)) return Reduction{suspect};
  }
  return std::nullopt;
}

}  // namespace ballast::replication
