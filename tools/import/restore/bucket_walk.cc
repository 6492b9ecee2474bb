// SPDX-License-Identifier: Apache-2.0
#include "tools/import/restore/bucket_walk.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <thread>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/master/retry_loop.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/optional_thread.h"
#include "common/types/buckets.h"
#include "common/types/unbucketed.h"
#include "gateway/s3/model/object_facts.h"
#include "tools/import/restore/key_writer.h"

namespace ballast::recovery {
namespace {

constexpr size_t kKeysPerBatch = 1000;

// Calls `work` for each index until one fails.
absl::Status InParallel(size_t count, size_t threads_max,
                        absl::FunctionRef<absl::Status(size_t)> work) {
  std::vector<absl::Status> results(count);
  std::atomic<size_t> next = 0;
  const auto run = [&] {
    for (size_t i = next++; i < count; i = next++) {
      results[i] = work(i);
      if (!results[i].ok()) next = count;
    }
  };
  std::vector<std::thread> threads;
  while (threads.size() + 1 < std::min(count, threads_max) && TryStartThread(threads, run)) {
  }
  run();
  for (std::thread& thread : threads) thread.join();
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
    ASSIGN_OR_RETURN(steps, FindSteps(pass, key));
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
