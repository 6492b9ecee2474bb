// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <pugixml.hpp>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/documents/tags.h"
#include "catalog/protocol/s3_error.h"
#include "common/base/rng.h"
#include "protos/versions.pb.h"

namespace ballast::s3 {

// What is replicated where (replication/FORMATS.md). Pure. Keys are without their bucket.

struct ReplicationRule {
  std::string id = "";
  bool enabled = true;
  uint32_t priority = 0;  // of the rules that match a key, the highest applies
  std::string prefix = "";
  Tags tags = {};                     // a version must have them all
  bool delete_markers = true;         // DELETE without an id is sent
  bool version_deletes = false;       // requested; see ReplicationTarget::SendsPermanentDeletes
  bool existing_objects = true;       // applies to the whole target if any of its rules has it
  bool replica_modifications = true;  // only stored

  bool operator==(const ReplicationRule&) const = default;
};

// An administrator's binding of a bucket to a bucket of a destination, and the rules that use it.
struct ReplicationTarget {
  // In the shards. Random, and 0 exactly while there are no rules: rules that are added later get another.
  uint64_t id = 0;
  std::string uuid = "";  // in the ARN; never changes
  std::string destination = "";
  std::string remote_bucket = "";
  bool allows_permanent_deletes = false;  // the administrator's consent
  // It belongs to a StoreRule, and the S3 API neither shows nor changes it. Without rules: the bucket is excluded.
  bool from_all = false;
  std::vector<ReplicationRule> rules = {};
  uint64_t since_unix_ms = 0;  // when it got its id
  // When the rules' filters changed, until the entries that they had left out have been looked at again. Otherwise 0.
  uint64_t refiltered_unix_ms = 0;

  enum class Selection {
    kSend,
    kSkip,    // no rule wants it
    kPaused,  // only a disabled rule wants it: it has to stay pending
  };
  Selection SelectVersion(absl::string_view key, const Tags& tags) const;
  // Of a delete marker, its removal, or the deletion of an unversioned object. Rules with tags never want these.
  Selection SelectDeletion(absl::string_view key) const;
  // Whether data of this key may be destroyed at the destination: by a DELETE with a version's id, or by any DELETE in
  // a remote bucket without versioning. It needs both the consent and a rule with version_deletes.
  bool SendsPermanentDeletes(absl::string_view key) const;
  // No rule is enabled, so nothing is sent.
  bool paused() const;
  std::string Arn() const;

  bool operator==(const ReplicationTarget&) const = default;
};

// The content of Bucket::replication.
struct Replication {
  std::vector<ReplicationTarget> targets;

  // Whether any target has a rule, enabled or not.
  bool HasRules() const;
  // Of the targets with rules.
  std::vector<uint64_t> Ids() const;
  bool operator==(const Replication&) const = default;
};

// An empty text has no targets. DATA_LOSS if it is damaged.
absl::StatusOr<Replication> ParseReplication(absl::string_view json);
// Never empty.
std::string EncodeReplication(const Replication& replication);

// Those with rules, for the shards. INVALID_ARGUMENT if they exceed the limits of common/types/objects/history.h.
absl::StatusOr<v1::ReplicationTargets> ShardTargetsOf(const Replication& replication);

// `ballast replicate add --all`: every bucket but views gets a target with from_all and a remote bucket of its RemoteName.
struct StoreRule {
  std::string destination;
  bool permanent_deletes = false;
  bool only_new = false;
  uint64_t id = 0;  // random; new each time that the rule is added
  std::string remote_prefix = "";
  // Of a new rule, until these buckets have recorded their exclusion. So none is sent meanwhile.
  std::set<std::string> excluded = {};

  // With the prefix. A name that would be too long ends with a checksum.
  std::string RemoteName(const std::string& bucket) const;
  bool operator==(const StoreRule&) const = default;
};

absl::StatusOr<std::vector<StoreRule>> ParseStoreRules(absl::string_view json);
std::string EncodeStoreRules(const std::vector<StoreRule>& rules);

// Makes the targets with from_all of the bucket `name` agree with `rules`. New targets have no id yet.
void FollowStoreRules(const std::vector<StoreRule>& rules, const std::string& name,
                      Replication& replication);

// Sets `refiltered_unix_ms` of the targets that select other entries than they did `before`.
void MarkChangedFilters(const Replication& before, uint64_t now_unix_ms, Replication& replication);

// Gives new targets their uuid, and makes each target's id agree with whether it has rules.
void AssignTargetIds(Rng& rng, uint64_t now_unix_ms, Replication& replication);

// The ReplicationConfiguration of S3. It covers the targets without from_all. Pure.

inline constexpr ErrorCode kNoSuchTarget{"XMinioAdminRemoteTargetNotFoundError", 404};

// Replaces the rules of those targets by the document's; by none if `root` is null. After a failure, `replication` is
// unspecified. MalformedXML, InvalidRequest, NotImplemented, kNoSuchTarget.
absl::Status ApplyReplicationDocument(pugi::xml_node root, Replication& replication);

// Empty if they have no rules.
std::string ReplicationDocument(const Replication& replication);

}  // namespace ballast::s3
