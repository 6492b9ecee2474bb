// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/etags.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/types/limits.h"
#include "s3/body/checksum.h"

namespace ballast::s3::importer {

EtagForm ClassifyEtag(absl::string_view etag, uint64_t size_bytes, absl::string_view encryption) {
  constexpr size_t kMd5Digits = 32;
  const absl::string_view digits = etag.substr(0, kMd5Digits);
  if (digits.size() != kMd5Digits ||
      !std::all_of(digits.begin(), digits.end(), absl::ascii_isxdigit)) {
    return {};
  }
  EtagForm form{.is_digest = encryption.empty() || encryption == "AES256"};
  absl::string_view rest = etag.substr(kMd5Digits);
  if (rest.empty()) return form;
  if (!absl::ConsumePrefix(&rest, "-") || !absl::SimpleAtoi(rest, &form.parts) || form.parts == 0 ||
      form.parts > kUploadPartsMax) {
    return {};
  }
  // Ballast ends the ETag with the size if it does not know the MD5.
  const std::string size =
      absl::StrCat(absl::Hex(static_cast<uint32_t>(size_bytes), absl::kZeroPad8));
  if (absl::EndsWith(digits, size)) form.is_digest = false;
  return form;
}

std::string EtagOfParts(const std::vector<std::string>& md5s) {
  std::string digests;
  for (const std::string& md5 : md5s) digests += absl::HexStringToBytes(md5);
  return absl::StrCat(absl::BytesToHexString(ComputeChecksum(ChecksumKind::kMd5, digests)), "-",
                      md5s.size());
}

std::vector<uint64_t> EvenParts(uint64_t size_bytes) {
  const uint64_t part_bytes = std::max(MiB(16), CeilDiv(size_bytes, kUploadPartsMax));
  std::vector<uint64_t> sizes(size_bytes / part_bytes, part_bytes);
  if (sizes.empty() || size_bytes % part_bytes != 0) sizes.push_back(size_bytes % part_bytes);
  return sizes;
}

}  // namespace ballast::s3::importer
