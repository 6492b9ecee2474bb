// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "catalog/protocol/s3_error.h"

namespace ballast::s3 {

// What the operations refuse, beside what http/s3_error.h has.
inline constexpr ErrorCode kAclsNotSupported{"AccessControlListNotSupported", 400};
inline constexpr ErrorCode kAclWithOwnership{"InvalidBucketAclWithObjectOwnership", 400};
inline constexpr ErrorCode kBucketAlreadyExists{"BucketAlreadyExists", 409};
inline constexpr ErrorCode kBucketAlreadyOwned{"BucketAlreadyOwnedByYou", 409};
inline constexpr ErrorCode kBucketNotEmpty{"BucketNotEmpty", 409};
inline constexpr ErrorCode kConditionConflict{"ConditionalRequestConflict", 409};
inline constexpr ErrorCode kInvalidBucketName{"InvalidBucketName", 400};
inline constexpr ErrorCode kInvalidBucketState{"InvalidBucketState", 409};
inline constexpr ErrorCode kInvalidPart{"InvalidPart", 400};
inline constexpr ErrorCode kInvalidPartNumber{"InvalidPartNumber", 416};
inline constexpr ErrorCode kInvalidPartOrder{"InvalidPartOrder", 400};
inline constexpr ErrorCode kInvalidRange{"InvalidRange", 416};
inline constexpr ErrorCode kInvalidStorageClass{"InvalidStorageClass", 400};
inline constexpr ErrorCode kInvalidTag{"InvalidTag", 400};
inline constexpr ErrorCode kKeyTooLong{"KeyTooLongError", 400};
inline constexpr ErrorCode kMalformedAcl{"MalformedACLError", 400};
inline constexpr ErrorCode kMalformedPolicy{"MalformedPolicy", 400};
inline constexpr ErrorCode kMalformedXml{"MalformedXML", 400};
inline constexpr ErrorCode kMetadataTooLarge{"MetadataTooLarge", 400};
inline constexpr ErrorCode kMethodNotAllowed{"MethodNotAllowed", 405};
inline constexpr ErrorCode kNoSuchBucket{"NoSuchBucket", 404};
inline constexpr ErrorCode kNoSuchCors{"NoSuchCORSConfiguration", 404};
inline constexpr ErrorCode kNoSuchKey{"NoSuchKey", 404};
inline constexpr ErrorCode kNoSuchLifecycle{"NoSuchLifecycleConfiguration", 404};
inline constexpr ErrorCode kNoSuchOwnership{"OwnershipControlsNotFoundError", 404};
inline constexpr ErrorCode kNoSuchPolicy{"NoSuchBucketPolicy", 404};
inline constexpr ErrorCode kNoSuchPublicAccessBlock{"NoSuchPublicAccessBlockConfiguration", 404};
inline constexpr ErrorCode kNoSuchTags{"NoSuchTagSet", 404};
inline constexpr ErrorCode kNoSuchUpload{"NoSuchUpload", 404};
inline constexpr ErrorCode kNoSuchVersion{"NoSuchVersion", 404};
inline constexpr ErrorCode kNoSuchWebsite{"NoSuchWebsiteConfiguration", 404};
inline constexpr ErrorCode kNotImplemented{"NotImplemented", 501};
inline constexpr ErrorCode kNotModified{"NotModified", 304};
inline constexpr ErrorCode kOperationAborted{"OperationAborted", 409};
inline constexpr ErrorCode kPreconditionFailed{"PreconditionFailed", 412};
inline constexpr ErrorCode kQuotaExceeded{"QuotaExceeded", 403};
inline constexpr ErrorCode kServiceUnavailable{"ServiceUnavailable", 503};
inline constexpr ErrorCode kSlowDown{"SlowDown", 503};
inline constexpr ErrorCode kStorageFull{"InsufficientStorage", 507};
inline constexpr ErrorCode kUnresolvableEmail{"UnresolvableGrantByEmailAddress", 400};

// PreconditionFailed, naming the header whose condition does not hold.
absl::Status ConditionFailed(absl::string_view condition);

// An error with the elements Size and MaxSizeAllowed.
absl::Status TooLarge(const ErrorCode& code, absl::string_view text, uint64_t bytes,
                      uint64_t bytes_max);

// What a client is told of any failure: S3 errors as they are, the cluster's own by their reason.
absl::Status ToS3(const absl::Status& status);

}  // namespace ballast::s3
