// SPDX-License-Identifier: Apache-2.0
#include "importer/restore/job.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/documents/tags.h"
#include "catalog/objects/ciphertext_entries.h"
#include "catalog/objects/object_attributes.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/replicas.h"
#include "catalog/protocol/version_ids.h"
#include "client/master/retry_loop.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/optional_thread.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/replica_origin.h"
#include "replication/core/key_stores.h"
#include "replication/delivery/source_versions.h"
#include "replication/transfer/verified_upload.h"
#include "s3/api/objects/encryption.h"

namespace ballast::recovery {
namespace {

struct ListedKey {
  std::string key;  // with its bucket
  KeyState state;
  std::vector<replication::RemoteEntry> remote;  // oldest first
};

// A version or marker to write. Only the bytes come from the replica.
struct Step {
  v1::ObjectInfo entry;
  ReplicaOrigin origin = {};
  replication::RemoteEntry replica = {};
  bool is_unlisted = false;  // only the replica describes it
};

using replication::RemoteEntry;
using replication::SourceEntry;

// Finds the history that the new store gets, oldest first. What cannot come back is in the tally.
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

using s3::importer::Headers;
using s3::importer::StoreRequest;
using s3::importer::Upload;

// With the owner and ACL that were in force at the source, where it may itself have been a replica.
v1::ObjectInfo WithEffectiveAccess(const BucketPlan& bucket, const Step& step) {
  const v1::ObjectInfo& original = step.entry;
  v1::ObjectInfo entry = original;
  entry.clear_metadata();
  const auto add = [&entry](absl::string_view name, absl::string_view value) {
    v1::UserMetadata& added = *entry.add_metadata();
    added.set_name(std::string(name));
    added.set_value(std::string(value));
  };
  for (const v1::UserMetadata& one : original.metadata()) {
    if (one.name() != s3::kReplicaName &&
        s3::AttributeOf(one.name()).kind != s3::ObjectAttribute::Kind::kAccess) {
      add(one.name(), one.value());
    }
  }
  const bool promoted = bucket.settings.promoted;
  const bool is_unknown = step.is_unlisted || bucket.lost_changes;
  const std::pair<absl::string_view, absl::string_view> access[] = {
      {s3::kObjectOwnerName,
       s3::AccessEntry(promoted, original, s3::kObjectOwnerName, s3::kSentOwnerName)},
      {s3::kObjectGrantsName,
       is_unknown
           ? ""
           : s3::AccessEntry(promoted, original, s3::kObjectGrantsName, s3::kSentGrantsName)},
      {s3::kAclName, is_unknown || s3::StaysPrivate(promoted, original)
                         ? s3::kPrivate
                         : s3::MetadataOf(original, s3::kAclName)}};
  for (const auto& [name, value] : access) {
    if (!value.empty()) add(name, value);
  }
  return entry;
}

// For bytes without a digest, the source's own checksum is verified instead.
void VerifyWithoutEtag(const Step& step, Upload& upload) {
  upload.etag.clear();
  upload.hashing = Upload::Hashing::kWhileSending;
  if (upload.checksum_kind.has_value() || step.is_unlisted || s3::IsEncrypted(step.entry)) return;
  s3::importer::VerifyByCrc32c(step.entry.crc32c(), upload);
}

// Returns the new entry's version id.
absl::StatusOr<std::string> WriteStep(const BucketPass& pass, const Step& step,
                                      const std::string& newest) {
  StoreRequest object;
  object.bucket = pass.bucket.settings.name;
  object.key = pass.link.NameOf(step.entry.key());
  Headers identity;
  s3::importer::KeepTimeAndId(step.origin.unix_ms, s3::VersionIdOf(step.entry), identity);
  if (step.entry.is_delete_marker()) {
    object.headers = identity;
    object.headers[s3::kIfNewestHeader] = newest;
    ASSIGN_OR_RETURN(const auto reply, pass.job.endpoint.Call(object.With("DELETE")));
    return s3::importer::HeaderOf(reply.headers, s3::kVersionIdHeader);
  }
  const replication::RemoteTraits ballast{.bucket_id = BucketIdOf("", "")};
  const auto encrypt = [&](const Headers& mode, Headers& headers) {
    return pass.kms.AddEncryption(pass.job.endpoint, object, mode, headers);
  };
  ASSIGN_OR_RETURN(Upload upload, replication::PlanUpload(WithEffectiveAccess(pass.bucket, step),
                                                          ballast, encrypt));
  // Its original may have been encrypted.
  if (step.is_unlisted && !s3::HasCustomerKey(step.entry))
    upload.attributes.emplace(s3::param::kSse.name, s3::kSseS3Algorithm);
  upload.object = object;
  upload.attributes.merge(identity);
  upload.attributes[s3::kReplicaHeader] = step.origin.Text();
  upload.condition[s3::kIfNewestHeader] = newest;
  upload.admit = [](uint64_t /*bytes*/) { return absl::OkStatus(); };
  upload.read = [&](uint64_t offset, uint64_t size) {
    StoreRequest get =
        pass.link.Request(object.key, pass.traits.versioned ? step.replica.version_id : "");
    get.headers["if-match"] = s3::Quoted(step.replica.etag);
    const bool is_ciphertext = s3::HasCustomerKey(step.entry);
    if (is_ciphertext) get.headers[s3::kCiphertextHeader] = "true";
    if (is_ciphertext || size != step.replica.size_bytes) s3::importer::SetRange(offset, size, get);
    return pass.link.store().Open(get);
  };
  if (upload.etag.empty()) VerifyWithoutEtag(step, upload);
  auto uploaded = s3::importer::SendUpload(pass.job.endpoint, upload);
  // The ETag of an upload with copied parts need not be a digest of its bytes.
  if (absl::IsDataLoss(uploaded.status()) && !upload.parts.empty() && !upload.etag.empty()) {
    VerifyWithoutEtag(step, upload);
    if (upload.checksum_kind.has_value())
      uploaded = s3::importer::SendUpload(pass.job.endpoint, upload);
  }
  RETURN_IF_ERROR(uploaded.status());
  return uploaded->version_id;
}

// The index after the last step that is present.
size_t CountWritten(const std::vector<Step>& steps, const std::vector<v1::ObjectInfo>& present) {
  auto next = steps.begin();
  for (const v1::ObjectInfo& entry : present) {
    const auto found = std::find_if(next, steps.end(), [&entry](const Step& step) {
      return step.origin.unix_ms == entry.modified_unix_ms() &&
             step.entry.is_delete_marker() == entry.is_delete_marker();
    });
    if (found != steps.end()) next = found + 1;
  }
  return next - steps.begin();
}

// Appends to one key of the new store the steps that it lacks. Versions are written as replicas, so
// they keep their times and origins, and their grants apply only once the bucket is promoted.
// Every write is conditional, so it can be repeated. Requires: there is a step.
absl::Status WriteSteps(const BucketPass& pass, const std::vector<Step>& steps) {
  const std::string& key = steps.front().entry.key();
  ASSIGN_OR_RETURN(const auto present,
                   replication::ListSourceKey(pass.job.client, key, pass.job.cancel));
  if (!present.empty() && !present.back().is_delete_marker() &&
      !s3::ReplicaOriginOf(present.back()).has_value()) {
    pass.tally.notes.Add("left out because a client has written them during the restore", key);
    return absl::OkStatus();
  }
  std::string newest = present.empty() ? s3::kNoEntry : s3::VersionIdOf(present.back());
  for (size_t i = CountWritten(steps, present); i < steps.size(); ++i) {
    absl::StatusOr<std::string> written = WriteStep(pass, steps[i], newest);
    if (absl::IsDataLoss(written.status())) {
      if (!pass.job.options.allow_incomplete) {
        return absl::DataLossError(
            "its bytes at the copy are damaged; --allow-incomplete leaves it out");
      }
      pass.tally.gaps.Add("versions are damaged", key);
      continue;
    }
    ASSIGN_OR_RETURN(newest, std::move(written));
  }
  return absl::OkStatus();
}

constexpr size_t kKeysPerBatch = 1000;

// Calls `work` for each index until one fails.
absl::Status InParallel(size_t count, size_t threads_max,
                        absl::FunctionRef<absl::Status(size_t)> work) {
  std::vector<absl::Status> results(count);
  std::atomic<bool> failed = false;
  const auto run = [&](size_t i) {
    if (!failed) results[i] = work(i);
    if (!results[i].ok()) failed = true;
  };
  RunInParallel(count, run, threads_max);
  for (const absl::Status& result : results) RETURN_IF_ERROR(result);
  return absl::OkStatus();
}

// Merges the three listings by key.
class KeyMerger {
 public:
  KeyMerger(const BucketPass& pass, bool remote_exists)
      : pass_(pass),
        copy_(pass.bucket.copy),
        lister_(pass.link.Lister(pass.traits, "", kKeysPerBatch)),
        remote_ended_(!remote_exists) {}

  // Returns whether no file is lost.
  absl::StatusOr<bool> ReadJournal() {
    if (copy_ == nullptr) return true;
    ASSIGN_OR_RETURN(const FileSizes files,
                     pass_.job.source.files.List(TargetPrefix(copy_->target())));
    const std::vector<std::string> names = JournalOf(*copy_, files);
    std::vector<Page> pages(names.size());
    RETURN_IF_ERROR(InParallel(names.size(), pass_.job.options.parallel,
                               [&](size_t i) { return ReadPage(names[i], pages[i]); }));
    bool is_whole = HasAllFiles(*copy_, files);
    for (Page& page : pages) {
      is_whole &= !page.changes().empty();
      for (v1::PendingKey& change : *page.mutable_changes()) {
        std::vector<v1::PendingKey>& changes = changes_[change.key()];
        changes.push_back(std::move(change));
      }
    }
    return is_whole;
  }

  // Absent at the end.
  absl::StatusOr<std::optional<ListedKey>> Next() {
    RETURN_IF_ERROR(Refill());
    std::set<std::string> heads;
    if (!entries_.empty()) heads.insert(entries_.front().key());
    if (!changes_.empty()) heads.insert(changes_.begin()->first);
    if (remote_.has_value()) heads.insert(remote_->key);
    if (heads.empty()) return std::nullopt;
    ListedKey key{*heads.begin(), {}, {}};
    for (; !entries_.empty() && entries_.front().key() == key.key; entries_.pop_front())
      key.state.Add(entries_.front());
    for (const v1::PendingKey& change : changes_[key.key]) key.state.Apply(change);
    changes_.erase(key.key);
    if (remote_.has_value() && remote_->key == key.key) {
      key.remote = replication::RemoteEntriesOf(std::exchange(remote_, std::nullopt)->history);
    }
    last_key_ = key.key;
    return key;
  }

 private:
  // The page stays empty if its file is lost.
  absl::Status ReadPage(const std::string& name, Page& page) const {
    const CopySource& source = pass_.job.source;
    absl::Status status = source.files.Read(source.description.page_key(), name, page);
    const bool has_other_key =
        absl::IsPermissionDenied(status) && s3::importer::ErrorCodeOf(status).empty();
    if (!absl::IsNotFound(status) && !absl::IsDataLoss(status) && !has_other_key) return status;
    pass_.tally.gaps.Add("recovery files are missing or damaged", name);
    return absl::OkStatus();
  }

  absl::Status Refill() {
    while (copy_ != nullptr && page_ < copy_->inventory().pages() &&
           (entries_.empty() || entries_.front().key() == entries_.back().key())) {
      Page page;
      RETURN_IF_ERROR(
          ReadPage(InventoryName(copy_->target(), copy_->inventory().round(), page_++), page));
      entries_.insert(entries_.end(), page.entries().begin(), page.entries().end());
    }
    while (!remote_.has_value() && !remote_ended_) {
      ASSIGN_OR_RETURN(remote_, lister_.Next());
      remote_ended_ = !remote_.has_value();
      if (remote_ended_) break;
      remote_->key.insert(0, KeyPrefixOf(pass_.bucket.settings.name));
      if (remote_->key <= last_key_) remote_.reset();  // out of order; VisitKey has listed it
    }
    return absl::OkStatus();
  }

  const BucketPass& pass_;
  const BucketCopy* const copy_;
  s3::importer::KeyLister lister_;
  bool remote_ended_;
  std::optional<s3::importer::KeyHistory> remote_;
  uint64_t page_ = 0;
  std::deque<v1::ObjectInfo> entries_;
  std::map<std::string, std::vector<v1::PendingKey>> changes_;
  std::string last_key_;
};

absl::Status WithRetries(const RestoreJob& job, absl::FunctionRef<absl::Status()> work) {
  for (uint32_t attempt = 0;; ++attempt) {
    absl::Status status = work();
    if (!(absl::IsUnavailable(status) || absl::IsAborted(status)) ||
        !job.endpoint.AwaitRetry(attempt))
      return status;
  }
}

// Returns whether its history begins with a null version.
absl::StatusOr<bool> VisitKey(const BucketPass& pass, Walk walk, ListedKey& key) {
  std::vector<Step> steps;
  RETURN_IF_ERROR(WithRetries(pass.job, [&]() -> absl::Status {
    if (key.remote.empty() && !key.state.live.empty() && pass.traits.versioned) {
      ASSIGN_OR_RETURN(key.remote, pass.link.List(pass.traits, pass.link.NameOf(key.key)));
    }
    ASSIGN_OR_RETURN(steps, StepFinder(pass, key).Run());
    return absl::OkStatus();
  }));
  if (steps.empty()) return false;
  const v1::ObjectInfo& first = steps.front().entry;
  const bool begins_with_null = first.version_id() == 0 && !first.is_delete_marker() &&
                                !first.has_lock() && !steps.front().is_unlisted;
  if (walk == Walk::kNullVersions) steps.resize(begins_with_null ? 1 : 0);
  if (walk != Walk::kSurvey && !steps.empty()) {
    RETURN_IF_ERROR(WithRetries(pass.job, [&] { return WriteSteps(pass, steps); }));
  }
  for (const Step& step : steps) {
    ++(step.entry.is_delete_marker() ? pass.tally.markers : pass.tally.versions);
    pass.tally.bytes += step.replica.size_bytes;
  }
  return begins_with_null;
}

}  // namespace

absl::Status WalkBucket(const RestoreJob& job, Walk walk, BucketPlan& bucket, Tally& tally) {
  if (bucket.remote_bucket.empty()) return absl::OkStatus();
  const std::string& name = bucket.settings.name;
  replication::RemoteLink link(job.copy, bucket.remote_bucket,
                               BucketIdOf(job.source.description.cluster_id(), name), job.cancel);
  s3::importer::KmsProbe kms;
  BucketPass pass{job, bucket, tally, link, {}, kms};
  const absl::Status found = WithRetries(job, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(pass.traits, link.ReadTraits());
    pass.traits.versioned |= pass.traits.suspended;
    return link.store()
        .Call(link.Request("").With("GET", {{"list-type", "2"}, {"max-keys", "1"}}))
        .status();
  });
  if (!absl::IsNotFound(found)) RETURN_IF_ERROR(found);
  if (pass.traits.versioned &&
      link.store().CallWithRetries(link.Request("").With("GET", {{"lifecycle", ""}})).ok()) {
    ASSIGN_OR_RETURN(pass.may_have_expired, replication::ReadRemoteExpiry(link, 0));
  }
  KeyMerger merger(pass, found.ok());
  ASSIGN_OR_RETURN(const bool is_whole, merger.ReadJournal());
  bucket.lost_changes |= !is_whole;
  if (!is_whole) {
    tally.gaps.Add(
        "the list of objects is incomplete, so all become private, and some may need "
        "--with-deleted",
        name);
  }
  // A bucket that is created later takes over the objects below its name.
  std::set<std::string> other_buckets;
  for (const BucketCopy& copy : job.source.description.catalog().copies()) {
    if (name == kUnbucketed && copy.bucket() != name) other_buckets.insert(copy.bucket());
  }
  std::atomic<bool> has_null_versions = false;
  for (bool more = true; more;) {
    std::vector<ListedKey> batch;
    while (more && batch.size() < kKeysPerBatch) {
      ASSIGN_OR_RETURN(std::optional<ListedKey> key, merger.Next());
      more = key.has_value();
      if (more && !other_buckets.contains(std::string(BucketOfKey(key->key))))
        batch.push_back(*std::move(key));
    }
    RETURN_IF_ERROR(InParallel(batch.size(), job.options.parallel, [&](size_t i) {
      const absl::StatusOr<bool> is_null = VisitKey(pass, walk, batch[i]);
      if (!is_null.ok())
        return client::Annotate(is_null.status(), PrintableKey(batch[i].key) + ": ");
      if (*is_null) has_null_versions = true;
      return absl::OkStatus();
    }));
  }
  bucket.has_null_versions = has_null_versions;
  return absl::OkStatus();
}

}  // namespace ballast::recovery
