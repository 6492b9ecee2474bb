// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio/packed.h"

#include <algorithm>
#include <limits>
#include <msgpack/unpack.hpp>

namespace ballast::s3::importer::minio {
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
