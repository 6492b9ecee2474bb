// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <msgpack/object.hpp>

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/base/byte_units.h"
#include "importer/minio/disks/deployment.h"

namespace ballast::s3::importer::minio {

// The file xl.meta, with one disk's records of a key's versions (importer/minio/FORMATS.md).
// Pure.

inline constexpr uint64_t kMetaFileBytesMax = MiB(256);
inline constexpr uint32_t kShardsMax = 32;
inline constexpr uint32_t kErasureBlockBytesMax = MiB(16);

using Metadata = std::map<std::string, std::string>;  // names in lower case

struct Part {
  uint32_t number = 0;
  uint64_t size_bytes = 0;
  std::optional<uint64_t> uncompressed_bytes = std::nullopt;  // only of a compressed version

  bool operator==(const Part&) const = default;
};

// How a version's bytes are stored. Equal on all disks.
struct Coding {
  std::string data_directory;  // a UUID
  uint32_t data_shards = 0;    // at least 1; with the parity at most kShardsMax
  uint32_t parity_shards = 0;
  uint32_t block_bytes = 0;  // 1 to kErasureBlockBytesMax
  std::vector<Part> parts;
  uint64_t size_bytes = 0;  // the sum of the parts

  bool operator==(const Coding&) const = default;
};

struct Record {
  std::string id;  // a UUID, or "null"
  int64_t modified_unix_ns = 0;
  bool is_marker = false;
  // If not empty: why the fields below are not set.
  std::string unsupported;

  Metadata user;
  Metadata system;  // without "x-minio-internal-"
  // Not of a marker:
  Coding coding;
  uint32_t shard = 0;  // this disk's, from 0
  std::optional<absl::string_view> inline_shards;
  std::vector<uint32_t> shards_by_position = {};  // of the disks in the set; empty if invalid

  bool has_bytes() const { return !is_marker && unsupported.empty(); }
};

// Newest first, without MinIO's internal entries. The result refers to `file`.
//   UNIMPLEMENTED   another version of the format
//   DATA_LOSS       anything else that is wrong with it
absl::StatusOr<std::vector<Record>> ParseXlMeta(absl::string_view file);

// Untrusted MessagePack. The accessors take a value of any type. Pure.

using Packed = msgpack::object;

// Reads values one after another. They refer to the input and to this object. Memory is proportional
// to the input.
class PackedReader {
 public:
  explicit PackedReader(absl::string_view bytes) : rest_(bytes) {}

  // Nil at the end, and from the first malformed value on.
  Packed Next();
  absl::string_view rest() const { return rest_; }

 private:
  absl::string_view rest_;
  msgpack::zone zone_;
};

std::optional<int64_t> IntegerOf(const Packed& value);
// Of a `str` or `bin`; otherwise empty.
absl::string_view BytesOf(const Packed& value);
bool IsTrue(const Packed& value);
absl::Span<const Packed> ItemsOf(const Packed& array);
absl::Span<const msgpack::object_kv> FieldsOf(const Packed& map);
// Nil if there is none.
Packed FieldOf(const Packed& map, absl::string_view name);

// Which versions a key has, given what its disks say. Pure.

class DiskFiles;

// What one disk has of a key.
struct DiskCopy {
  std::string directory;
  std::set<std::string> subdirectories;
  absl::StatusOr<std::vector<Record>> records;  // as from ParseXlMeta
};

// Where one disk has its shards of a version.
struct ShardSource {
  uint32_t index = 0;
  std::string directory;  // of the part files; empty if the shards are inline
  absl::string_view inline_shards;
};

struct Version {
  Record record;                    // with an empty id if no record can be read
  std::vector<ShardSource> shards;  // by index, each at most once
  // UNIMPLEMENTED for a format that cannot be read, DATA_LOSS for a version on too few disks.
  absl::Status problem;
  // So many disks that work do not have it that it may be the remains of a deletion.
  bool is_dangling = false;
  DiskFiles* files = nullptr;  // through which its shards are read
};

struct Versions {
  std::vector<Version> versions;  // oldest first
  // Ids that most disks have dropped or never got, so MinIO does not serve them either.
  std::vector<std::string> stale_ids;
};

// `copies` are those of one set of `set_size` disks, of which `absent` work and do not have the key. The
// result refers to their files.
Versions ResolveSet(absl::Span<const DiskCopy* const> copies, size_t set_size, size_t absent);

// Adds what another pool has of the same key. Of two versions with one id, the newer stays.
void MergeVersions(Versions more, Versions& all);

inline constexpr char kMetaFile[] = "xl.meta";
// What xl.meta is renamed to before a key's files are deleted.
inline constexpr char kConsumedMetaFile[] = "xl.meta.consumed";

// What all disks have in the directory of one key.
struct StoredKey {
  struct MetaFile {
    bool is_consumed = false;
    std::string bytes;
    DiskCopy copy;  // refers to `bytes`
  };

  std::string key;
  std::string path;               // below the bucket
  std::vector<Version> versions;  // oldest first; they refer to `files`
  bool has_stale_versions = false;
  // Its deletion has begun on all disks. It then has no versions.
  bool is_consumed = false;
  std::vector<std::string> notes;  // about files that are not part of a version
  std::list<MetaFile> files;
  std::vector<std::string> directories;  // on each disk that has it
  DiskFiles* disks = nullptr;
  std::string bucket = {};
};

using SetIndexes = absl::InlinedVector<uint32_t, 4>;  // into Deployment::sets
SetIndexes AllSets(const Deployment& deployment);

struct KeyDirectory {
  std::shared_ptr<const StoredKey> stored;
  std::map<std::string, SetIndexes> children;  // by name, without data directories
};

struct DirectoryName {
  std::string path;  // below the bucket
  SetIndexes sets;
};

// Reads each directory on the disks of its sets, usually with one run of steps for all. The faults
// of disks become problems of versions. PERMISSION_DENIED, UNAVAILABLE. Thread-safe.
std::vector<absl::StatusOr<KeyDirectory>> LoadDirectories(const Deployment& deployment,
                                                          const std::string& bucket,
                                                          absl::Span<const DirectoryName> names);

// The same for a key, on all disks.
absl::StatusOr<std::shared_ptr<const StoredKey>> LoadKey(const Deployment& deployment,
                                                         const std::string& bucket,
                                                         const std::string& key);

std::string KeyOfPath(absl::string_view path);

// A version's metadata in the terms of S3. Pure.

bool IsEncryptedRecord(const Record& record);

// x-amz-checksum-* and x-amz-checksum-type; none if the record has no checksum of a known form.
Metadata ChecksumHeaders(const Record& record);

// Empty if there is none.
absl::string_view ValueOf(const Metadata& metadata, const std::string& name);

}  // namespace ballast::s3::importer::minio
