// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "replication/recovery/format.h"
#include "replication/transfer/store.h"

namespace ballast::recovery {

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
