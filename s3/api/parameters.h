// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/strings/string_view.h"
#include "catalog/protocol/errors.h"

// The parameters that operations can understand. operations.cc says which operation takes which.

namespace ballast::s3 {

struct Parameter {
  enum Place {
    kHeader,  // also a form field, and a query parameter for presigned URLs
    kQuery,
    kField,  // of a form
  };
  enum Type {
    kText,     // UTF-8
    kBytes,    // only sent back
    kList,     // text; repetitions are joined with commas
    kEtags,    // a list that a write must not leave empty
    kNumber,   // not negative
    kDate,     // a read ignores an invalid one, as HTTP requires
    kChoice,   // one of `choices`, in any case
    kVersion,  // a version id
  };

  absl::string_view name;  // ends with "-": every name with this prefix
  Place place;
  Type type = kText;
  absl::string_view choices = "";      // separated by spaces
  ErrorCode error = kInvalidArgument;  // for a value that is not among them
};

namespace param {

using enum Parameter::Place;
using enum Parameter::Type;

inline constexpr Parameter kExpectedOwner{"x-amz-expected-bucket-owner", kHeader};
inline constexpr Parameter kVersionId{"versionId", kQuery, kChoice, "null", kNoSuchVersion};
// The same parameter for the operations that can address any version.
inline constexpr Parameter kAnyVersionId{"versionId", kQuery, kVersion, "", kNoSuchVersion};

// The framing and integrity of a body.
inline constexpr Parameter kContentMd5{"content-md5", kHeader};
inline constexpr Parameter kContentSha256{"x-amz-content-sha256", kHeader};
inline constexpr Parameter kDecodedLength{"x-amz-decoded-content-length", kHeader, kNumber};
inline constexpr Parameter kTrailer{"x-amz-trailer", kHeader, kList};
inline constexpr Parameter kChecksums{"x-amz-checksum-", kHeader};
inline constexpr Parameter kChecksumAlgorithm{"x-amz-checksum-algorithm", kHeader};
inline constexpr Parameter kSdkChecksumAlgorithm{"x-amz-sdk-checksum-algorithm", kHeader};
inline constexpr Parameter kChecksumType{"x-amz-checksum-type", kHeader, kChoice,
                                         "COMPOSITE FULL_OBJECT", kInvalidRequest};
inline constexpr Parameter kChecksumMode{"x-amz-checksum-mode", kHeader};

// What is stored with an object.
inline constexpr Parameter kCacheControl{"cache-control", kHeader, kList};
inline constexpr Parameter kTagging{"x-amz-tagging", kHeader};
inline constexpr Parameter kStorageClass{
    "x-amz-storage-class", kHeader, kChoice,
    "STANDARD REDUCED_REDUNDANCY STANDARD_IA ONEZONE_IA INTELLIGENT_TIERING GLACIER GLACIER_IR "
    "DEEP_ARCHIVE OUTPOSTS SNOW EXPRESS_ONEZONE FSX_OPENZFS FSX_ONTAP AWS_BACKUP_WARM "
    "AWS_BACKUP_LOW_COST_WARM",
    kInvalidStorageClass};

inline constexpr Parameter kAcl{"x-amz-acl", kHeader};
inline constexpr Parameter kGrantRead{"x-amz-grant-read", kHeader, kList};
inline constexpr Parameter kGrantWrite{"x-amz-grant-write", kHeader, kList};
inline constexpr Parameter kGrantReadAcp{"x-amz-grant-read-acp", kHeader, kList};
inline constexpr Parameter kGrantWriteAcp{"x-amz-grant-write-acp", kHeader, kList};
inline constexpr Parameter kGrantFullControl{"x-amz-grant-full-control", kHeader, kList};

// Object lock.
inline constexpr Parameter kLockMode{"x-amz-object-lock-mode", kHeader};
inline constexpr Parameter kLockUntil{"x-amz-object-lock-retain-until-date", kHeader};
inline constexpr Parameter kLegalHold{"x-amz-object-lock-legal-hold", kHeader, kChoice, "ON OFF"};
inline constexpr Parameter kBypassGovernance{"x-amz-bypass-governance-retention", kHeader, kChoice,
                                             "true false"};
inline constexpr Parameter kBucketLock{"x-amz-bucket-object-lock-enabled", kHeader, kChoice,
                                       "true false"};
inline constexpr Parameter kForkSource{"x-tigris-fork-source-bucket", kHeader};
inline constexpr Parameter kForkSnapshot{"x-tigris-fork-source-bucket-snapshot", kHeader};
inline constexpr Parameter kBucketLockToken{"x-amz-bucket-object-lock-token", kHeader};
// Ballast's own: the modification time of an imported version or marker, in Unix milliseconds.
inline constexpr Parameter kImportedTime{"x-amz-ballast-modified-ms", kHeader, kNumber};
inline constexpr Parameter kImportedId{"x-amz-version-id", kHeader, kText};

// Whether a bucket's policy applies to anonymous requests only, as in MinIO. Without it, that stays as it is.
inline constexpr Parameter kPolicyScope{"x-amz-ballast-policy-scope", kHeader, kChoice,
                                        "all anonymous"};

// Of a bucket that an import creates for one of MinIO. Other stores ignore it.
inline constexpr Parameter kFromMinio{"x-ballast-from-minio", kHeader, kChoice, "true"};
// MinIO's.
inline constexpr Parameter kForceDelete{"x-minio-force-delete", kHeader, kChoice, "true false"};
inline constexpr Parameter kExtract{"x-minio-extract", kHeader, kChoice, "false", kNotImplemented};
inline constexpr Parameter kSnowball{"x-amz-meta-snowball-auto-extract", kHeader, kChoice, "false",
                                     kNotImplemented};
inline constexpr Parameter kEvents{"events", kQuery, kList};
inline constexpr Parameter kSuffix{"suffix", kQuery};
inline constexpr Parameter kReplicationMetrics{"replication-metrics", kQuery};

// No test event is sent in either case, and the webhook must exist in both.
inline constexpr Parameter kSkipDestinationValidation{"x-amz-skip-destination-validation", kHeader,
                                                      kChoice, "true false"};

// Conditions.
inline constexpr Parameter kIfMatch{"if-match", kHeader, kEtags};
inline constexpr Parameter kIfNoneMatch{"if-none-match", kHeader, kEtags};
inline constexpr Parameter kIfModifiedSince{"if-modified-since", kHeader, kDate};
inline constexpr Parameter kIfUnmodifiedSince{"if-unmodified-since", kHeader, kDate};
inline constexpr Parameter kIfRange{"if-range", kHeader};
inline constexpr Parameter kIfMatchSize{"x-amz-if-match-size", kHeader, kNumber};
inline constexpr Parameter kIfMatchModified{"x-amz-if-match-last-modified-time", kHeader, kDate};
inline constexpr Parameter kIfMatchInitiated{"x-amz-if-match-initiated-time", kHeader, kDate};

// Reads of an object.
inline constexpr Parameter kRange{"range", kHeader, kList};
inline constexpr Parameter kResponseHeaders{"response-", kQuery, kBytes};
inline constexpr Parameter kAnnotationName{"annotationName", kQuery};
inline constexpr Parameter kAttributes{"x-amz-object-attributes", kHeader, kList};
inline constexpr Parameter kAttributesMaxParts{"x-amz-max-parts", kHeader, kNumber};
inline constexpr Parameter kAttributesPartMarker{"x-amz-part-number-marker", kHeader, kNumber};

// Copies.
inline constexpr Parameter kCopySource{"x-amz-copy-source", kHeader};
inline constexpr Parameter kCopyIfMatch{"x-amz-copy-source-if-match", kHeader, kEtags};
inline constexpr Parameter kCopyIfNoneMatch{"x-amz-copy-source-if-none-match", kHeader, kEtags};
inline constexpr Parameter kCopyIfModified{"x-amz-copy-source-if-modified-since", kHeader, kDate};
inline constexpr Parameter kCopyIfUnmodified{"x-amz-copy-source-if-unmodified-since", kHeader,
                                             kDate};
inline constexpr Parameter kCopyRange{"x-amz-copy-source-range", kHeader};
inline constexpr Parameter kExpectedSourceOwner{"x-amz-source-expected-bucket-owner", kHeader};
inline constexpr Parameter kMetadataDirective{"x-amz-metadata-directive", kHeader, kChoice,
                                              "COPY REPLACE"};
inline constexpr Parameter kTaggingDirective{"x-amz-tagging-directive", kHeader, kChoice,
                                             "COPY REPLACE"};
// For a copy that restores a version of its own key, with that version's owner and ACL.
inline constexpr Parameter kKeepAcl{"x-amz-ballast-keep-acl", kHeader, kChoice, "true"};

// Multipart uploads.
inline constexpr Parameter kUploadId{"uploadId", kQuery};
inline constexpr Parameter kPartNumber{"partNumber", kQuery, kNumber};
inline constexpr Parameter kObjectSize{"x-amz-mp-object-size", kHeader, kNumber};
inline constexpr Parameter kMaxParts{"max-parts", kQuery, kNumber};
inline constexpr Parameter kPartMarker{"part-number-marker", kQuery, kNumber};

// Listings.
inline constexpr Parameter kListType{"list-type", kQuery, kChoice, "1 2"};
inline constexpr Parameter kPrefix{"prefix", kQuery};
inline constexpr Parameter kDelimiter{"delimiter", kQuery};
inline constexpr Parameter kEncodingType{"encoding-type", kQuery, kChoice, "url"};
// Ceph's. The order of keys is as good as any other.
inline constexpr Parameter kAllowUnordered{"allow-unordered", kQuery, kChoice, "true false"};
inline constexpr Parameter kFetchOwner{"fetch-owner", kQuery, kChoice, "true false"};
inline constexpr Parameter kMaxKeys{"max-keys", kQuery, kNumber};
inline constexpr Parameter kMaxUploads{"max-uploads", kQuery, kNumber};
inline constexpr Parameter kMaxBuckets{"max-buckets", kQuery, kNumber};
inline constexpr Parameter kBucketRegion{"bucket-region", kQuery};
inline constexpr Parameter kMarker{"marker", kQuery};
inline constexpr Parameter kStartAfter{"start-after", kQuery};
inline constexpr Parameter kContinuationToken{"continuation-token", kQuery};
inline constexpr Parameter kKeyMarker{"key-marker", kQuery};
inline constexpr Parameter kUploadMarker{"upload-id-marker", kQuery};
inline constexpr Parameter kVersionMarker{"version-id-marker", kQuery, kVersion};

// Buckets.
inline constexpr Parameter kBucketNamespace{"x-amz-bucket-namespace", kHeader, kChoice, "global",
                                            kNotImplemented};
inline constexpr Parameter kOwnership{"x-amz-object-ownership", kHeader, kChoice,
                                      "BucketOwnerEnforced BucketOwnerPreferred ObjectWriter"};
inline constexpr Parameter kTransitionMinimum{"x-amz-transition-default-minimum-object-size",
                                              kHeader, kChoice,
                                              "all_storage_classes_128K varies_by_storage_class"};
inline constexpr Parameter kRemoveSelfAccess{"x-amz-confirm-remove-self-bucket-access", kHeader,
                                             kChoice, "true false"};

// Forms.
inline constexpr Parameter kFormBucket{"bucket", kField};
inline constexpr Parameter kFormKey{"key", kField};
inline constexpr Parameter kFormTagging{"tagging", kField};
inline constexpr Parameter kFormStatus{"success_action_status", kField};
inline constexpr Parameter kFormRedirect{"success_action_redirect", kField};
inline constexpr Parameter kFormOldRedirect{"redirect", kField};

}  // namespace param
}  // namespace ballast::s3
