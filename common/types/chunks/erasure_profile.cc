// SPDX-License-Identifier: Apache-2.0
#include "common/types/chunks/erasure_profile.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace ballast {

std::optional<ErasureProfile> ErasureProfile::Parse(absl::string_view text) {
  if (text.size() != 3 || !absl::ascii_isdigit(text[0]) || text[1] != '+' ||
      !absl::ascii_isdigit(text[2])) {
    return std::nullopt;
  }
  const ErasureProfile profile{static_cast<uint32_t>(text[0] - '0'),
                               static_cast<uint32_t>(text[2] - '0')};
  return profile.coded() && profile.valid() ? std::optional(profile) : std::nullopt;
}

std::string ErasureProfile::ToString() const { return absl::StrCat(data, "+", parity); }

}  // namespace ballast
