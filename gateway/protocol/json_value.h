// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// JSON as nlohmann's tree, with what its own parser does not check or keep: no name twice in one
// object, limits, and every digit of a number.

namespace ballast::gateway {

// A whole number within 64 bits (or written as a decimal, within 2^53) is an integer, so 1, 1.0 and
// 1e0 are the same. Any other number is JsonText: its shortest form up to 15 digits, as it was
// written beyond.
using Json = nlohmann::json;                 // members ordered by name
using OrderedJson = nlohmann::ordered_json;  // members in the order in which they were added

// JSON text that CompactText writes as it is. In a tree it has the type `binary`, which JSON itself
// does not have.
Json::binary_t JsonText(absl::string_view text);

struct JsonLimits {
  size_t depth_max = 64;
  size_t values_max = 1 << 19;  // values in the tree: its memory is about 100 bytes each, and text
};

// Parses one whole value, whitespace around it allowed. INVALID_ARGUMENT with a short text: no
// JSON, no UTF-8, a lone surrogate, a number beyond a double's range, a name twice in one object,
// or beyond the limits.
absl::StatusOr<Json> ParseJson(absl::string_view text, const JsonLimits& limits = {});

// For values from ParseJson.
std::optional<uint64_t> AsUint64(const Json& value);  // an integer >= 0
std::optional<double> AsDouble(const Json& value);    // any number; always finite

// The value in one line without spaces. With members ordered by name, equal values have equal text.
// In strings that are no UTF-8 all bytes beyond ASCII become question marks.
std::string CompactText(const Json& value);
std::string CompactText(const OrderedJson& value);

// At most `bytes_max` bytes of `text` for a message to people, cut between characters.
std::string Excerpt(absl::string_view text, size_t bytes_max);

}  // namespace ballast::gateway
