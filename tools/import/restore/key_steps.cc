// SPDX-License-Identifier: Apache-2.0
#include "tools/import/restore/key_steps.h"

#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "common/base/status_macros.h"
#include "gateway/replication/core/source_entry.h"
#include "gateway/replication/source_versions.h"
#include "gateway/s3/model/ciphertext_entries.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/replicas.h"
#include "gateway/s3/model/tags.h"
#include "gateway/transfer/resumption.h"
#include "gateway/transfer/tags_and_locks.h"
#include "gateway/transfer/version_attributes.h"

namespace ballast::recovery {
namespace {

using replication::RemoteEntry;
using replication::SourceEntry;

class StepFinder {
 public:
  StepFinder(const BucketPass& pass, const ListedKey& key)
      : pass_(pass),
        key_(key),
        name_(pass.link.NameOf(key.key)),
        remote_(key.remote),
        target_{.id = pass.bucket.copy == nullptr ? 0 : pass.bucket.copy->target(),
                .remote_bucket = pass.bucket.remote_bucket},
        rules_(replication::RulesOfKey(key.key, target_, pass.link.source_id(), pass.traits)) {}

  absl::StatusOr<std::vector<Step>> Run() {
    std::vector<SourceEntry> missing;
    for (const auto& [generation, object] : key_.state.live) {
      const SourceEntry entry(object, rules_);
      ASSIGN_OR_RETURN(const bool found, AddListed(entry));
      if (!found) missing.push_back(entry);
    }
    const bool with_deleted = pass_.job.options.with_deleted;
    if (with_deleted && !pass_.bucket.settings.versioning.empty()) {
      for (size_t i = 0; i < remote_.size(); ++i) RETURN_IF_ERROR(AddFormer(i));
    } else if (steps_.empty() && !remote_.empty()) {
      // An overwrite that had not arrived leaves the previous object.
      const bool was_overwritten =
          !missing.empty() && missing.front().object->version_id() == 0 && !IsDue(missing.front());
      size_t newest = remote_.size() - 1;
      while (with_deleted && newest > 0 && remote_[newest].is_marker) --newest;
      if (with_deleted || was_overwritten) RETURN_IF_ERROR(AddFormer(newest));
    }
    if (!with_deleted && key_.state.live.empty() && !remote_.empty()) {
      pass_.tally.notes.Add("left out because the source no longer had them; see --with-deleted",
                            key_.key);
    }
    for (const SourceEntry& entry : missing) ReportMissing(entry);
    return std::move(steps_);
  }

 private:
  std::string IdOf(const RemoteEntry& remote) const {
    return pass_.traits.versioned ? remote.version_id : "";
  }

  absl::Status Describe(RemoteEntry& remote) {
    if (remote.is_marker || remote.is_described) return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto found, pass_.link.Head(pass_.traits, name_, IdOf(remote)));
    remote.is_described = true;
    if (!found.has_value()) return absl::OkStatus();
    remote.origin = found->origin;
    remote.is_foreign = found->is_foreign;
    remote.has_opaque_etag = found->has_opaque_etag;
    return absl::OkStatus();
  }

  bool Use(const SourceEntry& entry, const RemoteEntry& replica) {
    steps_.push_back({*entry.object, entry.origin, replica});
    return true;
  }

  // Returns whether the copy has its bytes. The newest replica may have replaced a damaged one.
  absl::StatusOr<bool> AddListed(const SourceEntry& entry) {
    if (entry.is_marker()) return Use(entry, {});
    if (!entry.version.obstacle.empty()) return false;
    for (auto remote = remote_.rbegin(); remote != remote_.rend(); ++remote) {
      if (entry.HasContentOf(*remote)) return Use(entry, *remote);
    }
    const auto is_replica = [&entry](const RemoteEntry& remote) {
      return entry.IsOriginOf(remote) && !entry.Contradicts(remote);
    };
    for (auto remote = remote_.rbegin(); remote != remote_.rend(); ++remote) {
      if (remote->size_bytes == entry.version.size_bytes) RETURN_IF_ERROR(Describe(*remote));
      if (is_replica(*remote)) return Use(entry, *remote);
    }
    if (!remote_.empty()) return false;
    // Some stores serve keys that they do not list.
    ASSIGN_OR_RETURN(const auto hidden,
                     pass_.link.Head(pass_.traits, name_, entry.remote_version_id));
    return hidden.has_value() && is_replica(*hidden) && Use(entry, *hidden);
  }

  bool IsDue(const SourceEntry& entry) const {
    return entry.receipt != nullptr ||
           entry.object->modified_unix_ms() <= pass_.bucket.copy->complete_unix_ms();
  }

  void ReportMissing(const SourceEntry& entry) const {
    const bool is_older = entry.generation() != key_.state.live.rbegin()->first;
    if (!entry.version.obstacle.empty()) {
      pass_.tally.gaps.Add("SSE-C objects were not replicated", key_.key);
    } else if (!IsDue(entry)) {
      pass_.tally.notes.Add("these last writes had not arrived", key_.key);
    } else if (is_older && pass_.may_have_expired != nullptr &&
               pass_.may_have_expired(*entry.object, false)) {
      pass_.tally.notes.Add("the copy's lifecycle rules have removed earlier versions", key_.key);
    } else if (is_older && !pass_.traits.versioned) {
      pass_.tally.notes.Add("a copy without versioning has no earlier versions", key_.key);
    } else {
      pass_.tally.gaps.Add("versions are missing or differ", key_.key);
    }
  }

  const v1::ObjectInfo* FindOriginal(const KeyState::Entries& entries,
                                     const RemoteEntry& remote) const {
    for (const auto& [generation, object] : entries) {
      if (SourceEntry(object, rules_).IsOriginOf(remote)) return &object;
    }
    return nullptr;
  }

  // Adds a replica of something that the source no longer had.
  absl::Status AddFormer(size_t index) {
    RemoteEntry& remote = remote_[index];
    RETURN_IF_ERROR(Describe(remote));
    if (!remote.origin.has_value()) return absl::OkStatus();
    // What was undeleted at a Ballast has its origin there.
    const bool is_undeleted =
        pass_.job.options.with_deleted && remote.origin->bucket_id == rules_.remote_id;
    const auto is_same = [&](const Step& step) { return step.origin.IsSameEntry(*remote.origin); };
    if ((remote.is_foreign && !is_undeleted) || absl::c_any_of(steps_, is_same))
      return absl::OkStatus();
    const v1::ObjectInfo* original = FindOriginal(key_.state.deleted, remote);
    if (original != nullptr && !pass_.job.options.with_deleted) return absl::OkStatus();
    if (original == nullptr) original = FindOriginal(key_.state.replaced, remote);
    Step step{{}, *remote.origin, remote, original == nullptr};
    if (original != nullptr) {
      step.entry = *original;
    } else {
      ASSIGN_OR_RETURN(step.entry, EntryOfReplica(remote));
      if (pass_.bucket.tags_decide_access && s3::MetadataOf(step.entry, s3::kTaggingName).empty()) {
        pass_.tally.notes.Add(
            "left out because a policy depends on their tags, which are unknown; 'ballast import' "
            "can copy them",
            key_.key);
        return absl::OkStatus();
      }
      pass_.tally.notes.Add("private and encrypted, because their attributes are unknown",
                            key_.key);
    }
    const auto later = absl::c_find_if(
        steps_, [&](const Step& one) { return one.origin.unix_ms > step.origin.unix_ms; });
    steps_.insert(later, std::move(step));
    return absl::OkStatus();
  }

  absl::StatusOr<v1::ObjectInfo> EntryOfReplica(const RemoteEntry& remote) const {
    const s3::importer::StoreRequest request = pass_.link.Request(name_, IdOf(remote));
    s3::importer::StoreRequest describe = request.With("HEAD");
    if (pass_.traits.takes_ciphertext) describe.headers[s3::kCiphertextHeader] = "true";
    ASSIGN_OR_RETURN(auto head, pass_.link.store().Call(describe));
    client::MetadataPairs of_ciphertext;
    uint64_t size_bytes = remote.size_bytes;
    if (head.headers.contains(s3::kCiphertextHeader) &&
        absl::SimpleAtoi(s3::importer::HeaderOf(head.headers, "content-length"), &size_bytes)) {
      ASSIGN_OR_RETURN(of_ciphertext,
                       s3::DecodeCiphertextEntries(head.headers[s3::kCiphertextHeader]));
    }
    std::erase_if(head.headers,
                  [](const auto& one) { return !s3::importer::IsCopiedHeader(one.first); });
    ASSIGN_OR_RETURN(const s3::Tags tags, s3::importer::ReadTags(pass_.link.store(), request));
    head.headers[s3::kTaggingName] = s3::EncodeTags(tags);
    if (!remote.has_opaque_etag && s3::IsMd5Etag(remote.etag) &&
        remote.size_bytes <= s3::importer::kUnsplitBytesMax) {
      head.headers[s3::kEtagName] = remote.etag;  // a larger one would need its CRC too
    }
    for (const auto& [name, value] : of_ciphertext) head.headers[name] = value;
    v1::ObjectInfo entry;
    entry.set_key(key_.key);
    entry.set_size_bytes(size_bytes);
    entry.set_modified_unix_ms(remote.origin->unix_ms);
    for (const auto& [name, value] : head.headers) {
      v1::UserMetadata& added = *entry.add_metadata();
      added.set_name(name);
      added.set_value(value);
    }
    return entry;
  }

  const BucketPass& pass_;
  const ListedKey& key_;
  const std::string name_;
  std::vector<RemoteEntry> remote_;
  const s3::ReplicationTarget target_;
  const replication::KeyRules rules_;
  std::vector<Step> steps_;
};

}  // namespace

absl::StatusOr<std::vector<Step>> FindSteps(const BucketPass& pass, const ListedKey& key) {
  return StepFinder(pass, key).Run();
}

}  // namespace ballast::recovery
