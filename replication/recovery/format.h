// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "catalog/records/sealed_records.h"
#include "client/public/client.h"
#include "protos/internal/recovery_log.pb.h"
#include "protos/replication.pb.h"
#include "replication/transfer/store.h"

namespace ballast::recovery {

// The names and contents of recovery files (replication/FORMATS.md). No I/O.

using v1::recovery_log::BucketCopy;
using v1::recovery_log::Catalog;
using v1::recovery_log::Description;
using v1::recovery_log::Page;

inline constexpr char kDescriptions[] = "descriptions/";
inline constexpr char kTargets[] = "targets/";

// These names sort by their numbers. The files of a target's later rounds follow its RoundPrefix.
std::string TargetPrefix(uint64_t target);
std::string RoundPrefix(uint64_t target, uint64_t round);
std::string InventoryName(uint64_t target, uint64_t round, uint64_t page);
std::string JournalName(uint64_t target, uint64_t round, uint64_t unix_us);
bool IsJournalName(absl::string_view name);

// A time such as 20270101T093000.123Z, which follows `newest` (empty: none) even if the clock does not.
std::string NextGeneration(uint64_t unix_ms, const std::string& newest);
bool IsGeneration(const std::string& text);
// All but the three newest, and the first of each of the seven newest days.
std::vector<std::string> ExpiredGenerations(const std::set<std::string>& generations);

// The name is authenticated, so a file cannot take the place of another.
absl::StatusOr<std::string> SealFile(const std::string& key, const std::string& name,
                                     const google::protobuf::MessageLite& content);
// PERMISSION_DENIED: another key. DATA_LOSS. FAILED_PRECONDITION: a later format.
absl::Status OpenFile(const std::string& key, const std::string& name, absl::string_view file,
                      google::protobuf::MessageLite& content);

// The record that tells all endpoints where to write the journal of a destination. Thread-safe.
class JournalControl {
 public:
  struct State {
    std::string bucket = "";  // empty: the journal is off, and changes may be missing from it
    uint64_t round = 0;       // about the time when it began, in ms; it only grows
    std::string page_key = "";
    uint64_t generation = 0;  // of the record
  };

  JournalControl(client::Client& client, std::string destination);

  // Without a readable record, the journal is off and has no key.
  absl::StatusOr<State> Read();
  // ABORTED if the record has changed since it was read.
  absl::Status Write(const State& state);

 private:
  s3::SealedRecords records_;
  const std::string destination_;
};

// Writes the pending keys of one target to the destination before they are delivered, many to a
// file. Thread-safe. `client` and `store` outlive it.
class Journal {
 public:
  Journal(client::Client& client, s3::importer::Store& store, const std::string& destination,
          uint64_t target)
      : client_(client), store_(store), control_(client, destination), target_(target) {}

  void Add(const v1::PendingKey& key);
  // Returns when `key` may be delivered. If the destination refuses the file, the journal is turned
  // off, so that objects still arrive. `may_write` is called before a write.
  absl::Status Flush(const std::string& key, absl::FunctionRef<absl::Status()> may_write);

 private:
  using Keys = std::map<std::string, v1::PendingKey>;

  absl::Status Write(const Keys& keys, absl::FunctionRef<absl::Status()> may_write);

  client::Client& client_;
  s3::importer::Store& store_;
  JournalControl control_;
  const uint64_t target_;
  uint64_t last_unix_us_ = 0;  // used by the thread that writes

  absl::Mutex mu_;
  absl::CondVar written_;
  Keys waiting_ ABSL_GUARDED_BY(mu_);
  const Keys* writing_ ABSL_GUARDED_BY(mu_) = nullptr;
  absl::Status last_write_ ABSL_GUARDED_BY(mu_);
};

// Decisions about the inventory and the journal of a bucket. Pure.

using FileSizes = std::map<std::string, uint64_t>;  // by name

std::set<std::string> GenerationsIn(const FileSizes& files);
// The files to replay on the inventory, in order.
std::vector<std::string> JournalOf(const BucketCopy& copy, const FileSizes& files);
// Whether it has an inventory, and every file that it counts exists.
bool HasAllFiles(const BucketCopy& copy, const FileSizes& files);
// `expires`: lifecycle rules change the bucket, which the journal does not show.
bool NeedsInventory(const BucketCopy& copy, const FileSizes& files, bool expires, uint64_t unix_ms);
// Keeps the copies that `current` no longer has for a week, so that a deleted bucket can be restored.
void RetireCopies(const Catalog& previous, uint64_t unix_ms, Catalog& current);
// The files of targets that neither catalog needs.
std::vector<std::string> UnusedFiles(const Catalog& previous, const Catalog& current,
                                     const FileSizes& files);

// What the source had under one key.
struct KeyState {
  using Entries = std::map<uint64_t, v1::ObjectInfo>;  // by generation

  void Add(const v1::ObjectInfo& entry);
  // The inventory may already include the change.
  void Apply(const v1::PendingKey& change);

  Entries live;
  Entries replaced;  // null versions
  Entries deleted;
};

// Whether it is a Ballast that keeps recovery files outside its buckets.
absl::StatusOr<bool> KeepsFilesHidden(s3::importer::Store& store);

// The recovery files of one source at a destination. Thread-safe. Failure: the store's.
class RemoteFiles {
 public:
  // `store` outlives it. `bucket` is kUnbucketed if KeepsFilesHidden.
  RemoteFiles(s3::importer::Store& store, std::string bucket, std::string source);

  // The name of a source at its destinations.
  static std::string SourceName(const std::string& cluster_id);
  static std::string BucketName(const std::string& remote_prefix, const std::string& source);
  // Of all sources.
  static absl::StatusOr<std::vector<RemoteFiles>> FindAll(s3::importer::Store& store);

  const std::string& source() const { return source_; }

  // NOT_FOUND without the bucket.
  absl::StatusOr<FileSizes> List(const std::string& prefix = "") const;
  absl::Status Write(const std::string& key, const std::string& name,
                     const google::protobuf::MessageLite& content) const;
  // Also the errors of OpenFile.
  absl::Status Read(const std::string& key, const std::string& name,
                    google::protobuf::MessageLite& content) const;
  absl::Status Remove(const std::string& name) const;

 private:
  s3::importer::StoreRequest Request(const std::string& name) const;

  s3::importer::Store* store_;
  std::string bucket_;
  std::string source_;
};

}  // namespace ballast::recovery
