// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "gateway/replication/recovery/catalog.h"
#include "gateway/transfer/store.h"

namespace ballast::recovery {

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
