// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/types/objects/replica_origin.h"
#include "protos/object_info.pb.h"

namespace ballast::replication {

// What the decisions about one key know of its rules and of the two buckets.

inline constexpr char kNullVersionId[] = "null";

enum class Selection {
  kSend,
  kSkip,
  kPaused,  // it has to stay pending
};

// What the metadata of a version in the source says.
struct SourceVersion {
  Selection selection = Selection::kSend;
  std::optional<ReplicaOrigin> origin = std::nullopt;  // only of a replica
  uint64_t size_bytes = 0;
  std::string etag = "";
  bool keeps_etag = false;  // an intact replica is certain to have the same
  bool is_imported = false;
  std::string obstacle = "";                         // if not empty: why it can never be read
  std::optional<std::string> access = std::nullopt;  // owner and ACL, if they are known
};

struct KeyRules {
  uint64_t target = 0;
  uint64_t since_unix_ms = 0;  // when the target got its rules
  uint64_t now_unix_ms = UINT64_MAX;
  std::string source_id = "";  // BucketIdOf
  std::string remote_id = "";  // the same; empty unless the destination is a Ballast
  bool remote_versioned = false;
  Selection deletions = Selection::kSend;  // of markers, their removal, and unversioned objects
  bool permanent_deletes = false;
  // Null: every version is sent, and its ETag is unknown.
  std::function<SourceVersion(const v1::ObjectInfo&)> describe = nullptr;
  bool promoted =
      false;  // the source has taken over, so its ACLs also go back to where a replica came from
  // Without permanent_deletes: deletions go through KeyStores::Retain.
  bool retains = false;

  bool removes_data() const { return permanent_deletes || retains; }
};

// A version or delete marker at the destination.
struct RemoteEntry {
  std::string version_id = kNullVersionId;
  bool is_marker = false;
  uint64_t modified_unix_ms = 0;  // in listings; a Ballast has the source's
  uint64_t size_bytes = 0;
  std::string etag = "";

  // A listing lacks the rest.
  bool is_described = false;
  bool has_opaque_etag = false;  // because the destination has encrypted it
  // Of a replica. A Ballast also reports that of a version which was first written there.
  std::optional<ReplicaOrigin> origin = std::nullopt;
  // Neither has the source sent it, nor has the destination replicated it to the source.
  bool is_foreign = true;

  std::optional<std::string> access = std::nullopt;  // from a Ballast, also in listings
};

// The requests about one key. After an error other than those named, a write may or may not happen.
//
// `newest` is the destination's newest entry, or null if it has none. A Ballast refuses a write with ABORTED if that
// has changed. Other stores compare at most the ETag, and do not tell a marker from no entry.
class KeyStores {
 public:
  virtual ~KeyStores() = default;

  // Both oldest first, with markers. The destination is listed only if it is versioned.
  virtual absl::StatusOr<std::vector<v1::ObjectInfo>> ListSource() = 0;
  virtual absl::StatusOr<std::vector<RemoteEntry>> ListRemote() = 0;
  // A version, or with an empty id the newest entry, which may be a marker. It is described.
  virtual absl::StatusOr<std::optional<RemoteEntry>> Head(const std::string& version_id) = 0;

  // Both return the new entry, described. NOT_FOUND if the source no longer has this generation.
  virtual absl::StatusOr<RemoteEntry> Put(const v1::ObjectInfo& version,
                                          const ReplicaOrigin& origin,
                                          const RemoteEntry* newest) = 0;
  virtual absl::StatusOr<RemoteEntry> AddMarker(const v1::ObjectInfo& marker,
                                                const RemoteEntry* newest) = 0;
  // A DELETE without an id, for a deletion at this time.
  virtual absl::Status Delete(uint64_t unix_ms, const RemoteEntry& newest) = 0;
  // These two succeed if an entry no longer exists.
  virtual absl::Status Remove(const std::string& version_id) = 0;
  // Removes an entry so that the destination's administrator can restore it; without versioning, the current one,
  // if it still has this origin. A locked one stays. Only for KeyRules::retains.
  virtual absl::Status Retain(const RemoteEntry& /*entry*/) {
    return absl::UnimplementedError("the destination retains no deleted objects");
  }
  // Gives a replica the ACL, tags and lock that the version has now.
  virtual absl::Status Update(const v1::ObjectInfo& version, const std::string& version_id) = 0;
  // Aborts the multipart upload that this or an earlier attempt has left incomplete, if there is one. It fails only if
  // that is worth another attempt.
  virtual absl::Status AbortUpload() = 0;
};

// A version or marker of the source as one target sees it. `object` outlives it.
struct SourceEntry {
  SourceEntry(const v1::ObjectInfo& object, const KeyRules& rules);

  uint64_t generation() const { return object->generation(); }
  bool is_marker() const { return object->is_delete_marker(); }
  bool was_delivered() const { return receipt != nullptr && !receipt->skipped(); }

  // Both require a described version.
  bool IsOriginOf(const RemoteEntry& remote) const;
  // Whether their sizes or digests differ, and whether both are known to be equal.
  bool Contradicts(const RemoteEntry& remote) const;
  bool HasContentOf(const RemoteEntry& remote) const;
  // Whether a foreign version is a copy of this one, made by other means.
  bool MayTakeOver(const RemoteEntry& remote, const KeyRules& rules) const;

  const v1::ObjectInfo* object;
  SourceVersion version;  // of a marker, only the selection
  ReplicaOrigin origin;
  bool came_from_remote = false;
  bool is_rewritten =
      false;  // its metadata was replaced since its delivery, so its replica is outdated
  const v1::Receipt* receipt = nullptr;
  std::string remote_version_id;  // from the receipt; empty if that names no particular version
};

// The version id in a receipt; empty for the null version, which any write may have replaced.
std::string RemoteVersionIn(const std::string& receipt);

}  // namespace ballast::replication
