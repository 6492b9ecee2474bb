// SPDX-License-Identifier: Apache-2.0
#include "common/types/objects/buckets.h"

#include "absl/strings/numbers.h"

namespace ballast {

std::string VersionIdText(uint64_t version_id) {
  return version_id == 0 ? "null" : absl::StrCat(absl::Hex(version_id, absl::kZeroPad16));
}

std::optional<uint64_t> ParseVersionId(absl::string_view text) {
  uint64_t id = 0;
  if (text != "null" && !absl::SimpleHexAtoi(text, &id)) return std::nullopt;
  return VersionIdText(id) == text ? std::optional(id) : std::nullopt;
}

}  // namespace ballast
