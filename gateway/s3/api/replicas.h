// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gateway/s3/api/call.h"
#include "gateway/s3/api/object_writes.h"
#include "gateway/s3/api/parameters.h"
#include "gateway/s3/model/replicas.h"

// What the operations do for a store that replicates to this one.

namespace ballast::s3 {

namespace param {

inline constexpr Parameter kReplica{kReplicaHeader, kHeader};
inline constexpr Parameter kIfNewest{kIfNewestHeader, kHeader};
inline constexpr Parameter kPeer{kPeerHeader, kHeader};
inline constexpr Parameter kEntries{kEntriesHeader, kHeader};
inline constexpr Parameter kCiphertext{kCiphertextHeader, kHeader};
inline constexpr Parameter kWhole{kWholeHeader, kHeader};
inline constexpr Parameter kFingerprint{kFingerprintHeader, kHeader};
inline constexpr Parameter kImportedOwner{kOwnerHeader, kHeader};

}  // namespace param

// Marks a new object as a replica if the request says so. AccessDenied without s3:ReplicateObject.
absl::Status AddReplicaOrigin(Call& call, client::MetadataPairs& metadata);

// The entries of an SSE-C replica whose stored bytes the request brings; empty for any other request.
// AccessDenied as AuthorizePeer, or if the bucket blocks SSE-C.
absl::StatusOr<client::MetadataPairs> ReceivedCiphertextEntries(Call& call);

// Evaluates kIfNewest, the condition on the key's newest entry, which may be a delete marker. Without it the pin is
// empty. PreconditionFailed; AccessDenied without s3:ReplicateObject or s3:ReplicateDelete.
absl::StatusOr<Pin> CheckNewestEntry(Call& call);

// Whether the bucket with this id may replace or delete the version.
bool IsPeers(Call& call, const v1::ObjectInfo& object, absl::string_view peer);
ReplicaOrigin OriginForPeer(const Call& call, const v1::ObjectInfo& object);
// For a read that names a peer: where the version was first written, and whether the peer may write over it.
void DescribeOrigin(Call& call, const v1::ObjectInfo& object);
void AddBucketId(Call& call);

// AccessDenied, naming `what`, unless the caller's own policies allow s3:ReplicateObject.
absl::Status AuthorizePeer(Call& call, absl::string_view what);
// The stored owner and ACL, for a read that names a peer and may replicate this key.
std::optional<std::string> AccessForPeer(const Call& call, absl::string_view key,
                                         const v1::ObjectInfo& object);
// Gives a version the owner and ACL that it has in the source now.
absl::Status PutReplicaAccess(Call& call);
// Only replication reaches kUnbucketed, and through it no reserved key and no key of a bucket.
absl::Status AdmitUnbucketed(Call& call, absl::string_view operation);

}  // namespace ballast::s3
