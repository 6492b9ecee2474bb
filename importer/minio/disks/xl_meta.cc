// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disks/xl_meta.h"

#include <xxhash.h>

#include <algorithm>
#include <limits>
#include <msgpack/unpack.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"

namespace ballast::s3::importer::minio {
namespace {

constexpr size_t kUuidBytes = 16;
constexpr int64_t kRecordVersionMax = 3;  // of the headers, and of the maps
constexpr int64_t kTypeObject = 1;
constexpr int64_t kTypeMarker = 2;
constexpr int64_t kTypeLegacy = 3;
constexpr int64_t kFlagInternal = 1;
constexpr size_t kPartsMax = 10'000;
constexpr int64_t kPartBytesMax = TiB(64);

absl::Status DamagedMeta(absl::string_view problem) {
  return absl::DataLossError(absl::StrCat("its xl.meta ", problem));
}

std::string UuidText(absl::string_view bytes) {
  std::string text = absl::BytesToHexString(bytes);
  for (const size_t position : {20, 16, 12, 8}) text.insert(position, 1, '-');
  return text;
}

bool ReadBounded(const Packed& value, int64_t min, int64_t max, uint32_t& out) {
  const int64_t number = IntegerOf(value).value_or(-1);
  out = static_cast<uint32_t>(number);
  return number >= min && number <= max;
}

Metadata ReadMetadata(const Packed& map, absl::string_view prefix) {
  Metadata metadata;
  for (const msgpack::object_kv& field : FieldsOf(map)) {
    const std::string name = absl::AsciiStrToLower(BytesOf(field.key));
    const auto [entry, is_new] = metadata.try_emplace(std::string(absl::StripPrefix(name, prefix)));
    // Of two spellings, MinIO uses that in lower case.
    if (is_new || name == BytesOf(field.key)) entry->second = std::string(BytesOf(field.val));
  }
  return metadata;
}

bool ReadParts(const Packed& object, Coding& coding) {
  const absl::Span<const Packed> numbers = ItemsOf(FieldOf(object, "PartNums"));
  const absl::Span<const Packed> sizes = ItemsOf(FieldOf(object, "PartSizes"));
  if (numbers.size() != sizes.size() || numbers.size() > kPartsMax) return false;
  for (size_t i = 0; i < numbers.size(); ++i) {
    Part& part = coding.parts.emplace_back();
    const int64_t size = IntegerOf(sizes[i]).value_or(-1);
    if (!ReadBounded(numbers[i], 0, INT32_MAX, part.number) || size < 0 || size > kPartBytesMax) {
      return false;
    }
    part.size_bytes = size;
    coding.size_bytes += part.size_bytes;
  }
  return IntegerOf(FieldOf(object, "Size")) == static_cast<int64_t>(coding.size_bytes);
}

std::vector<uint32_t> ReadDistribution(const Packed& object, uint32_t count) {
  std::vector<uint32_t> shards;
  for (const Packed& item : ItemsOf(FieldOf(object, "EcDist"))) {
    uint32_t index = 0;
    if (!ReadBounded(item, 1, count, index) || absl::c_linear_search(shards, index - 1)) return {};
    shards.push_back(index - 1);
  }
  if (shards.size() != count) shards.clear();
  return shards;
}

bool ReadCoding(const Packed& object, Record& record) {
  Coding coding;
  const absl::string_view directory = BytesOf(FieldOf(object, "DDir"));
  uint32_t index = 0;
  if (directory.size() != kUuidBytes || IntegerOf(FieldOf(object, "EcAlgo")) != 1 ||
      IntegerOf(FieldOf(object, "CSumAlgo")) != 1 ||
      !ReadBounded(FieldOf(object, "EcM"), 1, kShardsMax, coding.data_shards) ||
      !ReadBounded(FieldOf(object, "EcN"), 0, kShardsMax - coding.data_shards,
                   coding.parity_shards) ||
      !ReadBounded(FieldOf(object, "EcBSize"), 1, kErasureBlockBytesMax, coding.block_bytes) ||
      !ReadBounded(FieldOf(object, "EcIndex"), 1, coding.data_shards + coding.parity_shards,
                   index) ||
      !ReadParts(object, coding)) {
    return false;
  }
  coding.data_directory = UuidText(directory);
  record.shards_by_position = ReadDistribution(object, coding.data_shards + coding.parity_shards);
  record.coding = std::move(coding);
  record.shard = index - 1;
  return true;
}

void ReadUncompressedSizes(const Packed& object, std::vector<Part>& parts) {
  const absl::Span<const Packed> sizes = ItemsOf(FieldOf(object, "PartASizes"));
  for (size_t i = 0; i < parts.size() && i < sizes.size(); ++i) {
    const int64_t size = IntegerOf(sizes[i]).value_or(-1);
    if (size >= 0 && size <= kPartBytesMax) parts[i].uncompressed_bytes = size;
  }
}

void ReadBody(absl::string_view bytes, Record& record) {
  PackedReader reader(bytes);
  const Packed map = reader.Next();
  const int64_t type = IntegerOf(FieldOf(map, "Type")).value_or(0);
  const Packed object = FieldOf(map, type == kTypeMarker ? "DelObj" : "V2Obj");
  record.is_marker = type == kTypeMarker;
  if (type == kTypeLegacy) {
    record.unsupported = "it has the format of MinIO before July 2020";
  } else if (!record.is_marker && (type != kTypeObject || !ReadCoding(object, record))) {
    record.unsupported = "its record in xl.meta has an unknown form";
  } else {
    record.user = ReadMetadata(FieldOf(object, "MetaUsr"), "");
    record.system = ReadMetadata(FieldOf(object, "MetaSys"), "x-minio-internal-");
    if (record.system.contains("compression")) ReadUncompressedSizes(object, record.coding.parts);
  }
}

absl::StatusOr<std::vector<Record>> ReadRecords(absl::string_view bytes) {
  PackedReader reader(bytes);
  for (int i = 0; i < 2; ++i) {
    if (IntegerOf(reader.Next()).value_or(0) > kRecordVersionMax) {
      return absl::UnimplementedError("its xl.meta is from a newer MinIO than this release knows");
    }
  }
  const int64_t count = IntegerOf(reader.Next()).value_or(-1);
  if (count < 0) return DamagedMeta("has no count of versions");
  std::vector<Record> records;
  for (int64_t i = 0; i < count; ++i) {
    PackedReader header_reader(BytesOf(reader.Next()));
    const absl::Span<const Packed> header = ItemsOf(header_reader.Next());
    const absl::string_view body = BytesOf(reader.Next());
    if (header.size() < 4 || BytesOf(header[0]).size() != kUuidBytes ||
        !IntegerOf(header[1]).has_value() || body.empty()) {
      return DamagedMeta("has a malformed version");
    }
    // The first headers had no signature.
    if ((IntegerOf(header[header.size() == 4 ? 3 : 4]).value_or(0) & kFlagInternal) != 0) continue;
    Record& record = records.emplace_back();
    const absl::string_view id = BytesOf(header[0]);
    record.id = id.find_first_not_of('\0') == id.npos ? "null" : UuidText(id);
    record.modified_unix_ns = IntegerOf(header[1]).value_or(0);
    ReadBody(body, record);
  }
  return records;
}

// Damage here shows when the shards are read, and other disks may make up for it.
void AttachInlineShards(absl::string_view bytes, std::vector<Record>& records) {
  if (!absl::ConsumePrefix(&bytes, "\x01")) return;
  PackedReader reader(bytes);
  std::map<absl::string_view, absl::string_view> by_id;
  for (const msgpack::object_kv& field : FieldsOf(reader.Next())) {
    by_id.emplace(BytesOf(field.key), BytesOf(field.val));
  }
  for (Record& record : records) {
    auto found = by_id.find(record.id);
    if (found == by_id.end()) found = by_id.find(record.coding.data_directory);  // as in 2021
    if (found != by_id.end()) record.inline_shards = found->second;
  }
}

}  // namespace

absl::StatusOr<std::vector<Record>> ParseXlMeta(absl::string_view file) {
  if (!absl::ConsumePrefix(&file, "XL2 ") || file.size() < 4) {
    return DamagedMeta("does not start with XL2");
  }
  if (!absl::ConsumePrefix(&file, absl::string_view("\1\0\3\0", 4))) {
    const bool is_older = file[0] == '1' || (file[0] == 1 && file[2] >= 0 && file[2] < 3);
    return absl::UnimplementedError(
        is_older ? "it has the format of MinIO before November 2021"
                 : "its xl.meta has a format that this release does not know");
  }
  PackedReader reader(file);
  const absl::string_view versions = BytesOf(reader.Next());
  const auto checksum = static_cast<uint32_t>(XXH64(versions.data(), versions.size(), 0));
  if (IntegerOf(reader.Next()) != int64_t{checksum}) return DamagedMeta("fails its checksum");
  ASSIGN_OR_RETURN(std::vector<Record> records, ReadRecords(versions));
  AttachInlineShards(reader.rest(), records);
  return records;
}

namespace {

constexpr size_t kPackedDepthMax = 8;
constexpr size_t kPackedItemsMax = 1 << 20;

bool ReferToInput(msgpack::type::object_type /*type*/, size_t /*size*/, void* /*context*/) {
  return true;
}

}  // namespace

Packed PackedReader::Next() {
  if (rest_.empty()) return {};
  // The library allocates a container when it reads its count.
  const size_t size = rest_.size();
  const size_t items = std::min(size, kPackedItemsMax);
  const msgpack::unpack_limit limit(items, items, size, size, size, kPackedDepthMax);
  size_t offset = 0;
  try {
    const Packed value =
        msgpack::unpack(zone_, rest_.data(), size, offset, &ReferToInput, nullptr, limit);
    rest_.remove_prefix(offset);
    return value;
  } catch (const msgpack::unpack_error&) {
    rest_ = {};
    return {};
  }
}

std::optional<int64_t> IntegerOf(const Packed& value) {
  if (value.type == msgpack::type::NEGATIVE_INTEGER) return value.via.i64;
  if (value.type != msgpack::type::POSITIVE_INTEGER ||
      value.via.u64 > uint64_t{std::numeric_limits<int64_t>::max()}) {
    return std::nullopt;
  }
  return static_cast<int64_t>(value.via.u64);
}

absl::string_view BytesOf(const Packed& value) {
  if (value.type == msgpack::type::STR) return {value.via.str.ptr, value.via.str.size};
  if (value.type == msgpack::type::BIN) return {value.via.bin.ptr, value.via.bin.size};
  return {};
}

bool IsTrue(const Packed& value) {
  return value.type == msgpack::type::BOOLEAN && value.via.boolean;
}

absl::Span<const Packed> ItemsOf(const Packed& array) {
  if (array.type != msgpack::type::ARRAY) return {};
  return {array.via.array.ptr, array.via.array.size};
}

absl::Span<const msgpack::object_kv> FieldsOf(const Packed& map) {
  if (map.type != msgpack::type::MAP) return {};
  return {map.via.map.ptr, map.via.map.size};
}

Packed FieldOf(const Packed& map, absl::string_view name) {
  for (const msgpack::object_kv& field : FieldsOf(map)) {
    if (BytesOf(field.key) == name) return field.val;
  }
  return {};
}

}  // namespace ballast::s3::importer::minio
