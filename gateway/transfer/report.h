// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"

namespace ballast::s3::importer {

// What an import did, or would do, and what it left out. Thread-safe. Lists at most 10,000
// omissions of each kind and counts the rest.
class Report {
 public:
  struct Counts {
    std::atomic<uint64_t> buckets = 0;
    std::atomic<uint64_t> versions = 0;
    std::atomic<uint64_t> markers = 0;
    std::atomic<uint64_t> bytes = 0;
    std::atomic<uint64_t> size_only = 0;  // of `versions`: the source had no usable digest
    std::atomic<uint64_t> new_etags = 0;  // of `versions`
    std::atomic<uint64_t> present = 0;
    std::atomic<uint64_t> updated = 0;  // of `present`: tags or locks
    std::atomic<uint64_t> extra = 0;
    std::atomic<uint64_t> pruned = 0;
    std::atomic<uint64_t> settings = 0;
    std::atomic<uint64_t> identities = 0;  // policies, groups, users and keys
    std::atomic<uint64_t> consumed = 0;    // keys
    // For progress:
    std::atomic<uint64_t> earlier_versions = 0;  // of `present`, counted as they are found
    std::atomic<uint64_t> earlier_bytes = 0;
    std::atomic<uint64_t> bytes_read = 0;  // including failed attempts
  };

  enum class Failure {
    kTemporary,      // another run may succeed
    kFinal,          // it showed when the version was copied, and would again
    kUnconvertible,  // the source's metadata shows it
  };

  explicit Report(bool dry_run) : dry_run_(dry_run) {}

  // Data that is missing from the destination. The first reason for a version stays. An empty key
  // stands for the bucket.
  void AddFailure(const std::string& bucket, const std::string& key, const std::string& version_id,
                  absl::string_view reason, Failure kind = Failure::kTemporary);
  // A later attempt has succeeded.
  void RemoveFailure(const std::string& bucket, const std::string& key,
                     const std::string& version_id);
  // Something other than data that was left out or changed. An empty bucket stands for all.
  void AddNote(const std::string& bucket, const std::string& subject, const std::string& reason);

  // Only of those that are listed.
  bool HasFailure(const std::string& bucket, const std::string& key, const std::string& version_id,
                  Failure kind) const;
  // How often AddFailure was called with it.
  uint64_t failures_of(Failure kind) const;
  uint64_t failure_count() const;
  bool complete() const { return failure_count() == 0; }

  // The bucket, key and version id of each that is listed.
  std::vector<std::tuple<std::string, std::string, std::string>> FailedVersions() const;
  // One printable line for each that is listed.
  std::vector<std::string> FailureLines() const;
  std::vector<std::string> NoteLines() const;
  std::string Text() const;
  std::string Json() const;

  Counts counts;

 private:
  using Item = std::tuple<std::string, std::string, std::string>;

  const bool dry_run_;
  mutable absl::Mutex mu_;
  // Reason and kind by bucket, key and version.
  std::map<Item, std::pair<std::string, Failure>> failures_ ABSL_GUARDED_BY(mu_);
  std::map<Failure, uint64_t> failures_by_kind_ ABSL_GUARDED_BY(mu_);
  std::set<Item> notes_ ABSL_GUARDED_BY(mu_);  // bucket, subject and reason
  uint64_t unlisted_failures_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t unlisted_notes_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace ballast::s3::importer
