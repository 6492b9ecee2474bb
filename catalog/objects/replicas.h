// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/objects/object_attributes.h"
#include "catalog/objects/object_facts.h"
#include "client/public/client.h"
#include "common/types/objects/replica_origin.h"
#include "protos/object_info.pb.h"

namespace ballast::s3 {

// What a Ballast knows of the versions that another store has replicated to it, and the headers between the two
// (docs/design/replication.md#delivery). Pure.

inline constexpr char kReplicaName[] = "x-ballast-replica";  // metadata: a ReplicaOrigin

inline constexpr char kBucketIdHeader[] = "x-amz-ballast-bucket-id";
inline constexpr char kReplicaHeader[] = "x-amz-ballast-replica";
inline constexpr char kIfNewestHeader[] = "x-amz-ballast-if-newest";
inline constexpr char kNoEntry[] = "none";  // its value for a key without any entry
// On every request to a destination, so that it passes a write fence.
inline constexpr char kReplicationHeader[] = "x-ballast-replication";
inline constexpr char kPeerHeader[] = "x-amz-ballast-peer";
inline constexpr char kForeignHeader[] = "x-amz-ballast-foreign";
// The entries that S3 has no header for (object_attributes.h). In the response to GetBucketVersioning, it
// says that the store accepts them.
inline constexpr char kEntriesHeader[] = "x-amz-ballast-entries";
// Completes an upload as if it had been one PUT: its ETag and checksum, encoded like tags.
inline constexpr char kWholeHeader[] = "x-amz-ballast-whole";
// The body is the stored bytes of an SSE-C object (ciphertext_entries.h). In the response to
// GetBucketVersioning, it says that the store accepts them.
inline constexpr char kCiphertextHeader[] = "x-amz-ballast-ciphertext";
// Begins an upload that an import can find again.
inline constexpr char kFingerprintHeader[] = "x-amz-ballast-fingerprint";
inline constexpr char kReplicaAccessSubresource[] = "ballast-access";
inline constexpr char kRetainSubresource[] = "ballast-retain";
inline constexpr char kSourceSubresource[] = "ballast-source";
// In the response to GetBucketVersioning, it says that the store has these two sub-resources.
inline constexpr char kRetainsHeader[] = "x-amz-ballast-retains";
inline constexpr char kLockedHeader[] = "x-amz-ballast-locked";  // the version was not deleted
inline constexpr char kOwnerHeader[] = "x-amz-ballast-owner";    // a user's name, from an import

// Absent unless it is a replica. One that was restored or changed in place has a new time, and no longer is.
inline std::optional<ReplicaOrigin> ReplicaOriginOf(const v1::ObjectInfo& object) {
  const absl::string_view text = MetadataOf(object, kReplicaName);
  if (text.empty()) return std::nullopt;
  std::optional<ReplicaOrigin> origin = ReplicaOrigin::Parse(text);
  if (origin.has_value() && origin->unix_ms != object.modified_unix_ms()) return std::nullopt;
  return origin;
}

// Whether the bucket with the id `peer` has sent the version, or has got it from here.
inline bool IsSharedWith(const v1::ObjectInfo& object, absl::string_view peer) {
  const std::optional<ReplicaOrigin> origin = ReplicaOriginOf(object);
  return (origin.has_value() && origin->CameFrom(peer)) ||
         absl::c_any_of(object.receipts(), [&](const v1::Receipt& receipt) {
           return !receipt.skipped() &&
                  ReceiptText::Parse(receipt.remote_version_id()).bucket_id == peer;
         });
}

// The metadata entries that pass between two Ballasts in their stored form, encoded like tags
// (docs/design/replication.md#delivery). Pure.

// Those that the table gives to this path. An intact replica has the same text as its source. Never empty.
std::string EncodeEntries(const v1::ObjectInfo& object, ObjectPath path);

// What a new replica stores. InvalidArgument for an entry that the table does not give to replication.
absl::StatusOr<client::MetadataPairs> ReceiveEntries(absl::string_view text);

// Gives `object` the owner and ACL in `text`. What is equal stays as it is stored. InvalidArgument.
absl::StatusOr<client::MetadataUpdate> PlanAccessUpdate(const v1::ObjectInfo& object,
                                                        absl::string_view text);

}  // namespace ballast::s3
