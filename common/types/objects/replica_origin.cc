// SPDX-License-Identifier: Apache-2.0
#include "common/types/objects/replica_origin.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/crc.h"

namespace ballast {

std::string BucketIdOf(absl::string_view cluster_id, absl::string_view bucket) {
  return absl::StrCat(absl::Hex(ComputeCrc32c(cluster_id).value, absl::kZeroPad8),
                      absl::Hex(ComputeCrc32c(bucket).value, absl::kZeroPad8));
}

bool IsBucketId(absl::string_view text) {
  return text.size() == 16 && std::all_of(text.begin(), text.end(), absl::ascii_isxdigit);
}

std::string ReplicaOrigin::Text() const {
  return absl::StrCat(bucket_id, "-", generation, "-", unix_ms, sender_id.empty() ? "" : "-",
                      sender_id);
}

std::optional<ReplicaOrigin> ReplicaOrigin::Parse(absl::string_view text) {
  const std::vector<absl::string_view> fields = absl::StrSplit(text, '-');
  ReplicaOrigin origin;
  if ((fields.size() != 3 && (fields.size() != 4 || !IsBucketId(fields[3]))) ||
      !IsBucketId(fields[0]) || !absl::SimpleAtoi(fields[1], &origin.generation) ||
      !absl::SimpleAtoi(fields[2], &origin.unix_ms)) {
    return std::nullopt;
  }
  origin.bucket_id = std::string(fields[0]);
  if (fields.size() == 4) origin.sender_id = std::string(fields[3]);
  return origin;
}

std::string ReceiptText::Text() const {
  return bucket_id.empty() ? version_id : absl::StrCat(version_id, "@", bucket_id);
}

ReceiptText ReceiptText::Parse(absl::string_view text) {
  const size_t at = text.rfind('@');
  if (at == text.npos || !IsBucketId(text.substr(at + 1))) return {std::string(text), ""};
  return {std::string(text.substr(0, at)), std::string(text.substr(at + 1))};
}

}  // namespace ballast
