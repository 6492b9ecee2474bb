// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <msgpack/object.hpp>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/base/byte_units.h"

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

}  // namespace ballast::s3::importer::minio
