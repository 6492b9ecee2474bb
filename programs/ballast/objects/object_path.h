// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "programs/ballast/command.h"

namespace ballast::client {

struct ListQuery {
  std::string prefix;
  std::string start_after = "";
  std::string delimiter = "";
  bool versions = false;
  uint64_t limit = UINT64_MAX;
};
using VisitPage = absl::FunctionRef<absl::Status(const std::vector<v1::ObjectInfo>&)>;

struct Removal {
  std::string key;
  std::string version_id = "";  // empty: the current version
  // The object must still have these. The cluster compares the first, and an endpoint the second.
  std::optional<uint64_t> generation = std::nullopt;
  std::string etag = "";
  bool was_listed = false;  // so an endpoint need not ask whether it exists
};
using Removed = absl::StatusOr<v1::DeleteObjectResponse>;

struct StoredPart {
  uint64_t size_bytes = 0;
  Crc32c crc32c;
  std::string id;
};

// One multipart upload. Thread-safe.
class Upload {
 public:
  virtual ~Upload() = default;

  virtual std::string id() const = 0;
  virtual absl::StatusOr<std::map<uint32_t, StoredPart>> Parts() = 0;
  // Requires: `source` is rereadable.
  virtual absl::StatusOr<StoredPart> PutPart(uint32_t number, Source& source) = 0;
  virtual absl::StatusOr<PutResult> Complete(const std::vector<StoredPart>& parts) = 0;
  virtual absl::Status Abort() = 0;
};

// How the subcommands reach objects: at the cluster, or through an endpoint. Keys are BUCKET/KEY.
// Sizes and checksums are those of the plaintext. Thread-safe.
class ObjectPath {
 public:
  virtual ~ObjectPath() = default;

  virtual absl::StatusOr<v1::ObjectInfo> Stat(const std::string& key) = 0;
  // In key order. `visit` may remove what it is given. If the prefix spans buckets, one that the
  // caller may not list is reported and skipped, which sets Command::failed.
  virtual absl::Status List(const ListQuery& query, VisitPage visit) = 0;
  virtual absl::StatusOr<std::vector<std::string>> Buckets() = 0;

  virtual absl::StatusOr<PutResult> Put(const std::string& key, Source& source,
                                        const PutOptions& put) = 0;
  virtual absl::StatusOr<GetResult> Get(const std::string& key, Sink& sink,
                                        const GetOptions& get) = 0;
  // `size_bytes` and `etag` are the source's.
  virtual absl::StatusOr<CopyResult> Copy(const std::string& source, uint64_t size_bytes,
                                          const std::string& etag, const std::string& target,
                                          const CopyOptions& copy) = 0;
  // At most 1000. Not atomic.
  virtual std::vector<Removed> Remove(absl::Span<const Removal> removals) = 0;

  // The length of the parts in which so large a file is best stored; 0: as a whole.
  virtual uint64_t PartBytes(const std::string& key, uint64_t size_bytes) = 0;
  // Begins an upload if `id` is empty.
  virtual absl::StatusOr<std::unique_ptr<Upload>> OpenUpload(const std::string& key,
                                                             const PutOptions& put,
                                                             const std::string& id) = 0;
};

}  // namespace ballast::client
