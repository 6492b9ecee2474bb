// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>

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
    std::atomic<uint64_t> bytes_read = 0;  // including failed attempts
  };

  explicit Report(bool dry_run) : dry_run_(dry_run) {}

  // Data that is missing from the destination. The first reason for a version stays. An empty key
  // stands for the bucket.
  void AddFailure(const std::string& bucket, const std::string& key, const std::string& version_id,
                  absl::string_view reason);
  // A later attempt has succeeded.
  void RemoveFailure(const std::string& bucket, const std::string& key,
                     const std::string& version_id);
  // Something other than data that was left out or changed. An empty bucket stands for all.
  void AddNote(const std::string& bucket, const std::string& subject, const std::string& reason);

  bool complete() const;
  std::string Text() const;
  std::string Json() const;

  Counts counts;

 private:
  using Item = std::tuple<std::string, std::string, std::string>;

  const bool dry_run_;
  mutable absl::Mutex mu_;
  std::map<Item, std::string> failures_ ABSL_GUARDED_BY(mu_);  // by bucket, key and version
  std::set<Item> notes_ ABSL_GUARDED_BY(mu_);                  // bucket, subject and reason
  uint64_t unlisted_failures_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t unlisted_notes_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace ballast::s3::importer
