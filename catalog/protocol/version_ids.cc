// SPDX-License-Identifier: Apache-2.0
#include "catalog/protocol/version_ids.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/security/crypto.h"

namespace ballast::s3 {
namespace {

constexpr size_t kKeptIdBytesMin = 20;
constexpr size_t kKeptIdBytesMax = 128;

uint64_t NumberOfKeptId(absl::string_view text) {
  const std::string digest = security::Sha256(text);
  uint64_t number = 0;
  for (size_t i = 0; i < sizeof number; ++i) number = number << 8 | static_cast<uint8_t>(digest[i]);
  return number | uint64_t{1} << 63;
}

}  // namespace

bool CanKeepVersionId(absl::string_view text) {
  return text.size() >= kKeptIdBytesMin && text.size() <= kKeptIdBytesMax &&
         absl::c_all_of(
             text, [](char c) { return absl::ascii_isalnum(c) || absl::StrContains("._-+/=", c); });
}

std::optional<uint64_t> ReadVersionId(absl::string_view text) {
  const std::optional<uint64_t> own = ParseVersionId(text);
  // The number of a kept id, given as text, is hashed too and so names nothing.
  if (own.has_value() ? IsKeptVersionId(*own) : CanKeepVersionId(text)) return NumberOfKeptId(text);
  return own;
}

std::string EncodeKeptId(absl::string_view text) {
  return absl::StrCat(VersionIdText(NumberOfKeptId(text)), " ", text);
}

}  // namespace ballast::s3
