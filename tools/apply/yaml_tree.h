// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// YAML, and so JSON, as a tree that knows its lines. Pure.

namespace ballast::apply {

// Scalars keep their text: `0123`, `1e10` and `no` are not converted.
struct Node {
  enum class Kind { kNull, kScalar, kList, kMap };
  struct Entry {
    std::string key;
    int line = 0;
    std::shared_ptr<const Node> value;
  };

  Kind kind = Kind::kNull;
  int line = 1;
  std::string text;
  std::vector<std::shared_ptr<const Node>> items;
  std::vector<Entry> entries;  // in order, with repeated keys; `<<` has been merged
};

// Reads one document of UTF-8 text with LF line ends.
//   INVALID_ARGUMENT  "LINE: problem"; it never quotes the text
absl::StatusOr<std::shared_ptr<const Node>> ParseYaml(absl::string_view text);

}  // namespace ballast::apply
