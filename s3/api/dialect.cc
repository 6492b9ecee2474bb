// SPDX-License-Identifier: Apache-2.0
#include "s3/api/dialect.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/match.h"
#include "catalog/protocol/errors.h"

namespace ballast::s3 {
namespace {

constexpr ErrorCode kBadRequest{"BadRequest", 400};
constexpr ErrorCode kDeniedAsInvalid{"AccessDenied", 400};
constexpr ErrorCode kInvalidStsValue{"InvalidParameterValue", 400};
constexpr ErrorCode kMinioInvalidArgument{"XMinioAdminInvalidArgument", 400};

constexpr ErrorReplacement kMinioErrors[] = {
    // Signatures.
    {"", "AccessDenied", "unsigned header", kDeniedAsInvalid},
    {"", "AccessDenied", "no date", kDeniedAsInvalid},
    {"", "AccessDenied", "invalid date", {"MalformedDate", 400}},
    {"", "AccessDenied", "long validity", kAuthorizationQueryError},
    {"", "AuthorizationHeaderMalformed", "unknown scheme", {"InvalidRequest", 400}},
    {"", "AuthorizationHeaderMalformed", "unsigned header", kDeniedAsInvalid},
    {"", "AuthorizationHeaderMalformed", "", {"MissingFields", 400}},
    {"", "AuthorizationQueryParametersError", "no signed header", {"MissingFields", 400}},
    {"", "AuthorizationQueryParametersError", "unsigned header", kDeniedAsInvalid},
    {"AssumeRole", "AccessDenied", "no signature", kInvalidStsValue},
    {"AssumeRole", "MalformedPolicyDocument", "", kInvalidStsValue},
    {"AssumeRole", "ValidationError", "", kInvalidStsValue},
    // Paths.
    {"", "InvalidBucketName", "no bucket", kBadRequest},
    {"", "MalformedPOSTRequest", "no form", kBadRequest},
    {"", "MethodNotAllowed", "no operation", kBadRequest},
    // Objects.
    {"", "BadDigest", "wrong checksum", {"XAmzContentChecksumMismatch", 400}},
    {"", "BadDigest", "invalid checksum", kInvalidArgument},
    {"", "InvalidArgument", "invalid source version", kNoSuchVersion},
    {"", "InvalidArgument", "lock headers", kInvalidRequest},
    {"", "InvalidRequest", "invalid checksum", kInvalidArgument},
    {"", "InvalidRequest", "source is a marker", kMethodNotAllowed},
    {"", "NoSuchObjectLockConfiguration", "", {"NoSuchObjectLockConfiguration", 400}},
    {"", "NoSuchVersion", "versionId", kInvalidArgument},
    {"CompleteMultipartUpload", "MalformedXML", "no part", kInvalidRequest},
    {"DeleteObject", "InvalidRequest", "locked purge", kMinioInvalidArgument},
    {"GetObject", "InvalidArgument", "partNumber", kMinioInvalidArgument},
    {"HeadObject", "InvalidArgument", "partNumber", kMinioInvalidArgument},
    {"PutObjectRetention", "InvalidArgument", "", kMalformedXml},
    {"PutObjectTagging", "InvalidTag", "too many tags", kBadRequest},
    {"RestoreObject", "NoSuchVersion", "unversioned", kInvalidArgument},
    {"UploadPart", "InvalidArgument", "partNumber", {"InvalidPart", 400}},
    {"UploadPartCopy", "InvalidArgument", "partNumber", {"InvalidPart", 400}},
    {"UploadPartCopy", "InvalidRange", "end of range", kInvalidArgument},
    // Buckets.
    {"DeleteBucket", "InvalidRequest", "locked purge", kMethodNotAllowed},
    {"PutBucketLifecycleConfiguration", "InvalidRequest", "", kInvalidArgument},
    {"PutBucketLifecycleConfiguration", "MalformedXML", "no rule", kInvalidArgument},
    {"PutBucketLifecycleConfiguration", "MalformedXML", "status", kInvalidArgument},
    {"PutBucketPolicy", "MalformedPolicy", "no body", {"MissingContentLength", 411}},
    {"PutBucketTagging", "InvalidTag", "", kMalformedXml},
    {"PutBucketVersioning", "InvalidBucketState", "", {"InvalidBucketState", 400}},
    {"PutBucketVersioning", "MalformedXML", "", {"IllegalVersioningConfigurationException", 400}},
    {"PutObjectLockConfiguration", "InvalidRetentionPeriod", "", kInvalidArgument},
};

constexpr Dialect kAmazonDialect;

constexpr Dialect kMinioDialect{
    .strips_leading_slashes = true,
    .refuses_existing_bucket = true,
    .marks_missing_keys = false,
    .aborts_missing_uploads = true,
    .ignores_invalid_acls = true,
    .copies_storage_class = true,
    .guesses_types = true,
    .readers_see_missing_keys = true,
    .hides_missing_buckets = true,
    .denies_deletions_by_entry = true,
    .names_absent_versions = false,
    .null_is_a_version = true,
    .every_object_has_parts = true,
    .refuses_reversed_ranges = true,
    .has_suffix_of_empty_objects = true,
    .ignores_other_cursors = true,
    .repeats_page_size = true,
    .last_page_names_next_part = false,
    .parts_per_page = 10'000,
    .has_redundant_elements = true,
    .answers_plain_options = true,
    .website_deletion_status = 200,
    .attributes_root = "getObjectAttributesResponse",
    .errors = kMinioErrors,
};

}  // namespace

const Dialect& Dialect::Amazon() { return kAmazonDialect; }

const Dialect& Dialect::Minio() { return kMinioDialect; }

absl::Status Dialect::Translate(absl::string_view operation, const absl::Status& error) const {
  if (errors.empty()) return error;
  const std::string code = ErrorOf(error).name;
  const std::string cause = CauseOf(error);
  for (const ErrorReplacement& row : errors) {
    if (row.code != code || (!row.operation.empty() && row.operation != operation) ||
        (!row.cause.empty() && row.cause != cause)) {
      continue;
    }
    absl::Status replaced = MakeError(row.replacement, error.message());
    for (const auto& [name, text] : ElementsOf(error)) replaced = WithElement(replaced, name, text);
    return replaced;
  }
  return error;
}

std::optional<std::string> Dialect::AliasOf(const std::string& key) const {
  if (!strips_leading_slashes || !absl::StartsWith(key, "/")) return std::nullopt;
  std::string alias = std::filesystem::path(key).lexically_normal().relative_path();
  return alias.empty() ? std::nullopt : std::optional(alias);
}

bool IsSentByBallast(const Request& request) {
  return request.Get("user-agent") == "ballast" ||
         std::ranges::any_of(request.headers, [](const HeaderField& header) {
           return absl::StartsWith(header.name, "x-amz-ballast-");
         });
}

}  // namespace ballast::s3
