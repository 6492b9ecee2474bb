// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "s3/api/call.h"

// One handler for each operation. It sends its response if it succeeds. If it fails it has sent
// nothing, or the connection must be closed.

namespace ballast::s3 {

// put.cc
absl::Status PutObject(Call& call);
absl::Status PostObject(Call& call);

// get.cc
absl::Status GetObject(Call& call);
absl::Status HeadObject(Call& call);
absl::Status GetObjectAttributes(Call& call);
// Objects have none. The AWS CLI asks for them before a copy.
absl::Status ListAnnotations(Call& call);

// copy.cc
absl::Status CopyObject(Call& call);
absl::Status UploadPartCopy(Call& call);

// delete.cc
absl::Status DeleteObject(Call& call);
absl::Status DeleteObjects(Call& call);
// For x-minio-force-delete: removes all versions of the key and of the keys below "KEY/", or without a key all in the
// bucket. Deletes nothing unless the caller may delete each of them and the bucket has no object lock.
absl::Status Purge(Call& call);

// list.cc
absl::Status ListBuckets(Call& call);
absl::Status ListObjects(Call& call);
absl::Status ListObjectsV2(Call& call);
absl::Status ListVersions(Call& call);
absl::Status ListUploads(Call& call);

// multipart.cc
absl::Status CreateUpload(Call& call);
absl::Status PutPart(Call& call);
absl::Status AbortUpload(Call& call);
absl::Status ListParts(Call& call);
absl::Status CompleteUpload(Call& call);

// bucket.cc
absl::Status CreateBucket(Call& call);
absl::Status DeleteBucket(Call& call);
absl::Status HeadBucket(Call& call);
absl::Status GetBucketLocation(Call& call);
absl::Status DeleteBucketCors(Call& call);
absl::Status GetBucketLifecycle(Call& call);
absl::Status PutBucketLifecycle(Call& call);
absl::Status DeleteBucketLifecycle(Call& call);
absl::Status GetBucketVersioning(Call& call);
absl::Status PutBucketVersioning(Call& call);
absl::Status GetObjectLockConfiguration(Call& call);
absl::Status PutObjectLockConfiguration(Call& call);
absl::Status GetObjectRetention(Call& call);
absl::Status PutObjectRetention(Call& call);
absl::Status GetObjectLegalHold(Call& call);
absl::Status PutObjectLegalHold(Call& call);

// versions.cc
absl::Status RestoreObject(Call& call);
absl::Status GetObjectTagging(Call& call);
absl::Status PutObjectTagging(Call& call);
absl::Status DeleteObjectTagging(Call& call);
absl::Status PutBucketTagging(Call& call);

// encryption.cc
absl::Status PutBucketEncryption(Call& call);

// access.cc
absl::Status GetObjectAcl(Call& call);
absl::Status PutObjectAcl(Call& call);
absl::Status GetBucketAcl(Call& call);
absl::Status PutBucketAcl(Call& call);
absl::Status GetBucketPolicy(Call& call);
absl::Status PutBucketPolicy(Call& call);
absl::Status DeleteBucketPolicy(Call& call);
absl::Status GetBucketPolicyStatus(Call& call);
absl::Status GetOwnershipControls(Call& call);
absl::Status PutOwnershipControls(Call& call);
absl::Status DeleteOwnershipControls(Call& call);
absl::Status PutPublicAccessBlock(Call& call);
absl::Status DeletePublicAccessBlock(Call& call);

// events/listener.cc
// MinIO's ListenBucketNotification and ListenNotification (docs/s3/notifications.md#watch-a-bucket). Streams events until
// the client leaves or loses its right. If events were missed, it closes the connection without ending the body.
absl::Status ListenForEvents(Call& call);

}  // namespace ballast::s3
