// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "client/public/cancellation.h"
#include "replication/transfer/key_plan.h"
#include "replication/transfer/kms_probe.h"
#include "replication/transfer/remote_store.h"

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
  // stands for the bucket. `code` is the ErrorCodeOf its cause.
  void AddFailure(const std::string& bucket, const std::string& key, const std::string& version_id,
                  absl::string_view reason, Failure kind = Failure::kTemporary,
                  absl::string_view code = "");
  // A later attempt has succeeded.
  void RemoveFailure(const std::string& bucket, const std::string& key,
                     const std::string& version_id);
  // Something other than data that was left out or changed. An empty bucket stands for all.
  void AddNote(const std::string& bucket, const std::string& subject, const std::string& reason,
               absl::string_view code = "");

  // Only of those that are listed.
  bool HasFailure(const std::string& bucket, const std::string& key, const std::string& version_id,
                  Failure kind) const;
  // How often AddFailure was called with it.
  uint64_t failures_of(Failure kind) const;
  uint64_t failure_count() const;
  bool complete() const { return failure_count() == 0; }

  // The bucket, key and version id of each that is listed.
  std::vector<std::tuple<std::string, std::string, std::string>> FailedVersions() const;
  // One printable line for each that is listed; given a code, only for those that have it.
  std::vector<std::string> FailureLines(absl::string_view code = "") const;
  std::vector<std::string> NoteLines(absl::string_view code = "") const;
  std::string Text() const;
  std::string Json() const;

  Counts counts;

 private:
  using Item = std::tuple<std::string, std::string, std::string>;
  struct Cause {
    std::string reason;
    Failure kind;
    std::string code;
  };

  const bool dry_run_;
  mutable absl::Mutex mu_;
  std::map<Item, Cause> failures_ ABSL_GUARDED_BY(mu_);  // by bucket, key and version
  std::map<Failure, uint64_t> failures_by_kind_ ABSL_GUARDED_BY(mu_);
  std::map<Item, std::string> notes_ ABSL_GUARDED_BY(mu_);  // codes by bucket, subject and reason
  uint64_t unlisted_failures_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t unlisted_notes_ ABSL_GUARDED_BY(mu_) = 0;
};

struct ImportOptions {
  uint32_t parallel = 16;
  uint32_t retries = 6;
  bool dry_run = false;
  bool prune = false;
  bool refresh_tags = false;
  bool object_acls = false;
  bool ignore_etags = false;
  bool force_settings = false;
  bool skip_damaged = false;    // a damaged version does not hold back the newer ones
  bool consume = false;         // the source may lack keys because an earlier run has deleted them
  bool source_is_live = false;  // MinIO may write to its disks while they are read
  bool adopts_configuration = false;  // the caller copies the stored settings and the event rules
};

// What decides the owners and grants of imported objects (object_acls.h).
struct AclContext {
  std::set<std::string> users = {};  // of the destination
  bool from_ballast = false;
  bool disabled = false;          // by the ownership controls of either bucket
  std::string bucket_owner = "";  // in the source
  // Gives the destination's bucket to one of `users`.
  std::function<absl::Status(const std::string& user)> assign = nullptr;
};

// What earlier imports from the same source have set in a bucket (followed_settings.h).
struct SettingOrigins {
  std::map<std::string, std::string> digests = {};
  // Makes new digests durable. Null: the destination keeps none.
  std::function<absl::Status(const std::map<std::string, std::string>&)> store = nullptr;
};

// The import of one bucket. Changes only between passes over its keys.
struct BucketJob {
  const ImportOptions& options;
  Store& source;
  Store& destination;
  Report& report;
  const client::Cancellation& cancel;
  std::string bucket;

  Versioning source_versioning = Versioning::kOff;
  bool source_locks = false;
  bool copies_acls = false;
  bool destination_exists = false;  // stays false only in a dry run
  PlanOptions versioning = {};      // of the destination
  bool destination_locks = false;
  bool destination_retains = false;  // it has a default retention
  bool is_first_pass = true;
  // Deletes a key of the source, given its history. Null unless ImportOptions::consume.
  std::function<absl::Status(const History&)> consume = nullptr;
  // Blocks until a key with these histories may be copied; `drain` waits for the keys in flight. An
  // error ends the pass. May be null.
  std::function<absl::Status(const BucketJob& job, const History& source,
                             const History& destination, absl::FunctionRef<void()> drain)>
      admit = nullptr;
  AclContext acls = {};
  // Copies settings that S3 has no request for and that must precede the objects. May be null.
  std::function<void()> before_objects = nullptr;
  // Runs on a key's worker, and may delete entries of the destination. False skips the key, and an
  // error is its failure. May be null.
  std::function<absl::StatusOr<bool>(const BucketJob& job, const std::string& key,
                                     const History& source, History& destination)>
      before_key = nullptr;
  bool may_have_null_versions = true;  // in the source
  std::shared_ptr<KmsProbe> kms = std::make_shared<KmsProbe>();

  std::shared_ptr<SettingOrigins> origins = std::make_shared<SettingOrigins>();
  // The source's takes the place of the destination's: by force_settings, or because that was imported.
  bool replaces_policy = options.force_settings;

  StoreRequest Request(const std::string& key = "") const { return {.bucket = bucket, .key = key}; }
  StoreRequest VersionRequest(const std::string& key, const Entry& entry) const {
    return Request(key).With("GET", {{"versionId", entry.version_id}});
  }
  // Stores without versioning may refuse a version id.
  StoreRequest SourceRequest(const std::string& key, const Entry& entry) const {
    StoreRequest request =
        source_versioning == Versioning::kOff ? Request(key) : VersionRequest(key, entry);
    request.stored = entry.stored;
    return request;
  }
};

}  // namespace ballast::s3::importer
