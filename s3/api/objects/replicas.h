// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/objects/replicas.h"
#include "s3/api/call.h"
#include "s3/api/objects/put.h"
#include "s3/api/parameters.h"

namespace ballast::s3 {

// What the operations do for a store that replicates to this one.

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

// Kept version ids in requests. Handlers pass ids as numbers, from which the text of a kept one cannot
// be computed, so a call remembers the texts that it has seen.

// As ReadVersionId, and remembers the text.
std::optional<uint64_t> RememberVersionId(Call& call, absl::string_view text);

// The text of an id that is the store's own, is in the request's parameters, or was remembered;
// otherwise empty.
std::string KnownVersionId(const Call& call, uint64_t version_id);
// The id of the delete marker that is current for BUCKET/KEY, which is then remembered.
std::optional<uint64_t> FindCurrentMarker(Call& call, const std::string& key);
// As KnownVersionId, but also asks the masters for a version or the current marker of the request's key.
std::string FindVersionId(Call& call, uint64_t version_id);

// The value of kKeptIdName for the request's new entry; empty unless it has both an imported time and
// an id that can be kept. AccessDenied.
absl::StatusOr<std::string> RequestedKeptId(Call& call);

// The operations by which a source deletes replicas and reports its progress (docs/design/replication.md#delivery).

namespace param {

inline constexpr Parameter kSourceReport{"report", kQuery};

}  // namespace param

// Deletes a replica, a version that was sent to the peer, or a delete marker, and retains it.
absl::Status RetainReplica(Call& call);
absl::Status ReportSource(Call& call);

// InvalidBucketState if the request's bucket has taken over from its source.
absl::Status CheckNotPromoted(Call& call);

}  // namespace ballast::s3
