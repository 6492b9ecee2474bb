// SPDX-License-Identifier: Apache-2.0
#include "tools/import/bucket_pass.h"

#include <deque>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "common/base/status_macros.h"
#include "tools/import/key_import.h"

namespace ballast::s3::importer {
namespace {

// The listing thread sleeps until half of them are taken, and not after each.
constexpr size_t kQueuedKeysMax = 32;

// Pairs the keys of two listings. For one thread at a time.
class ListingJoin {
 public:
  ListingJoin(const BucketJob& job, const std::string& prefix)
      : source_(job.source.ListKeys(job.bucket, prefix, job.source_versioning != Versioning::kOff)),
        destination_(job.destination.ListKeys(job.bucket, prefix, /*versions=*/true)),
        destination_ended_(!job.destination_exists) {}

  absl::StatusOr<std::optional<KeyWork>> Next() {
    RETURN_IF_ERROR(Refill(*source_, original_, source_ended_));
    RETURN_IF_ERROR(Refill(*destination_, copy_, destination_ended_));
    if (!original_.has_value() && !copy_.has_value()) return std::nullopt;
    KeyWork work;
    const bool source_first =
        !copy_.has_value() || (original_.has_value() && original_->key <= copy_->key);
    work.key = source_first ? original_->key : copy_->key;
    if (source_first) work.source = std::exchange(original_, std::nullopt)->history;
    if (copy_.has_value() && copy_->key == work.key) {
      work.destination = std::exchange(copy_, std::nullopt)->history;
    }
    // If the source lists a key out of order, the destination's listing is already past it.
    work.must_list_again = work.key <= highest_key_;
    if (!work.must_list_again) highest_key_ = work.key;
    return work;
  }

 private:
  static absl::Status Refill(KeyStream& lister, std::optional<KeyHistory>& next, bool& ended) {
    if (next.has_value() || ended) return absl::OkStatus();
    ASSIGN_OR_RETURN(next, lister.Next());
    ended = !next.has_value();
    return absl::OkStatus();
  }

  const std::unique_ptr<KeyStream> source_;
  const std::unique_ptr<KeyStream> destination_;
  std::optional<KeyHistory> original_;
  std::optional<KeyHistory> copy_;
  bool source_ended_ = false;
  bool destination_ended_;
  std::string highest_key_;
};

// Hands keys from the listing thread to the workers, and sums their outcomes.
class KeyWorkers {
 public:
  KeyWorkers(const BucketJob& job, bool is_last) : job_(job), is_last_(is_last) {
    for (uint32_t i = 0; i < job.options.parallel; ++i) threads_.emplace_back([this] { Run(); });
  }

  // Blocks while the queue is full. Fails once a store is unreachable or stays full.
  absl::Status Submit(KeyWork work) {
    const absl::MutexLock lock(&mu_);
    // A key that is listed twice must not be in two workers.
    while (queue_.size() == kQueuedKeysMax ||
           (work.must_list_again && queue_.size() + busy_ != 0)) {
      room_.Wait(&mu_);
    }
    RETURN_IF_ERROR(fatal_);
    queue_.push_back(std::move(work));
    work_.Signal();
    return absl::OkStatus();
  }

  void Drain() {
    const absl::MutexLock lock(&mu_);
    while (queue_.size() + busy_ != 0) room_.Wait(&mu_);
  }

  // Must be called, once.
  absl::StatusOr<PassOutcome> Finish() {
    {
      const absl::MutexLock lock(&mu_);
      closed_ = true;
      work_.SignalAll();
    }
    for (std::thread& thread : threads_) thread.join();
    const absl::MutexLock lock(&mu_);
    RETURN_IF_ERROR(fatal_);
    return total_;
  }

 private:
  std::optional<KeyWork> Take() {
    const absl::MutexLock lock(&mu_);
    while (queue_.empty() && !closed_) work_.Wait(&mu_);
    if (queue_.empty()) return std::nullopt;
    ++busy_;
    KeyWork work = std::move(queue_.front());
    queue_.pop_front();
    return work;
  }

  KeyOutcome Import(KeyWork work) const {
    if (job_.before_key == nullptr) return ImportKey(job_, std::move(work));
    const absl::StatusOr<bool> wanted =
        job_.before_key(job_, work.key, work.source, work.destination);
    if (wanted.value_or(false)) return ImportKey(job_, std::move(work));
    KeyOutcome outcome;
    outcome.status = wanted.status();
    if (!wanted.ok()) job_.report.AddFailure(job_.bucket, work.key, "", wanted.status().message());
    return outcome;
  }

  void Run() {
    while (std::optional<KeyWork> work = Take()) {
      const std::string key = work->key;
      const KeyOutcome outcome = Import(*std::move(work));
      const bool deferred = !outcome.deferred_version.empty();
      if (deferred && is_last_ && job_.source.is_on_disks()) {
        job_.report.AddFailure(job_.bucket, key, outcome.deferred_version,
                               "it is a version, but its bucket has no versioning",
                               Report::Failure::kUnconvertible);
      } else if (deferred && is_last_) {
        job_.report.AddFailure(job_.bucket, key, outcome.deferred_version,
                               "the source changed during the import; run it again");
      }
      const absl::MutexLock lock(&mu_);
      total_.present += outcome.present;
      total_.extra += outcome.extra;
      total_.deferred_keys += deferred ? 1 : 0;
      total_.failed_keys +=
          outcome.status.ok() && !outcome.is_held_back && !(deferred && is_last_) ? 0 : 1;
      if (IsUnreachable(outcome.status) ||
          (job_.source.is_on_disks() && IsStorageFull(outcome.status))) {
        fatal_.Update(outcome.status);
        queue_.clear();
      }
      --busy_;
      if (queue_.size() <= kQueuedKeysMax / 2) room_.Signal();
    }
  }

  const BucketJob& job_;
  const bool is_last_;
  absl::Mutex mu_;
  absl::CondVar work_;
  absl::CondVar room_;
  std::deque<KeyWork> queue_ ABSL_GUARDED_BY(mu_);
  uint32_t busy_ ABSL_GUARDED_BY(mu_) = 0;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  absl::Status fatal_ ABSL_GUARDED_BY(mu_);
  PassOutcome total_ ABSL_GUARDED_BY(mu_);
  std::vector<std::thread> threads_;
};

absl::Status SubmitKeys(const BucketJob& job, const std::string& prefix, KeyWorkers& workers) {
  ListingJoin join(job, prefix);
  bool matched = prefix.empty();
  while (!job.cancel.cancelled()) {
    ASSIGN_OR_RETURN(std::optional<KeyWork> work, join.Next());
    if (!work.has_value()) {
      if (!matched) job.report.AddNote(job.bucket, "prefix " + prefix, "no source key has it");
      break;
    }
    matched |= !work->source.empty();
    if (job.admit != nullptr) {
      RETURN_IF_ERROR(job.admit(job, work->source, work->destination, [&] { workers.Drain(); }));
    }
    RETURN_IF_ERROR(workers.Submit(*std::move(work)));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<PassOutcome> RunPass(const BucketJob& job, const std::vector<std::string>& prefixes,
                                    bool is_last) {
  KeyWorkers workers(job, is_last);
  absl::Status status;
  for (const std::string& prefix : prefixes) {
    if (status.ok()) status = SubmitKeys(job, prefix, workers);
  }
  absl::StatusOr<PassOutcome> outcome = workers.Finish();
  if (job.cancel.cancelled()) return absl::CancelledError("interrupted");
  RETURN_IF_ERROR(status);
  return outcome;
}

}  // namespace ballast::s3::importer
