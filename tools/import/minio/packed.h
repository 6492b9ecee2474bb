// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <msgpack/object.hpp>
#include <optional>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"

// Untrusted MessagePack. The accessors take a value of any type. Pure.

namespace ballast::s3::importer::minio {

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
