// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio/version_headers.h"

#include <optional>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace ballast::s3::importer::minio {
namespace {

struct ChecksumAlgorithm {
  uint32_t bit;
  const char* name;
  size_t bytes;
};
constexpr ChecksumAlgorithm kChecksumAlgorithms[] = {{1 << 1, "sha256", 32},
                                                     {1 << 2, "sha1", 20},
                                                     {1 << 3, "crc32", 4},
                                                     {1 << 4, "crc32c", 4},
                                                     {1 << 8, "crc64nvme", 8}};
constexpr uint32_t kChecksumOfParts = 1 << 6;
constexpr uint32_t kChecksumOfFullObject = 1 << 9 | 1 << 8;  // CRC64NVME has no other kind

// 0 if it is malformed.
uint32_t ConsumeVarint(absl::string_view& bytes) {
  uint32_t value = 0;
  for (int shift = 0; shift < 28 && !bytes.empty(); shift += 7) {
    const auto byte = static_cast<unsigned char>(bytes.front());
    bytes.remove_prefix(1);
    value |= (byte & 0x7fU) << shift;
    if (byte < 0x80) return value;
  }
  return 0;
}

}  // namespace

bool IsEncryptedRecord(const Record& record) {
  for (const auto& [name, value] : record.system) {
    if (name == "server-side-encryption-context") continue;  // a decrypted copy inherits it
    if (absl::StartsWith(name, "server-side-encryption") || name == "encrypted-multipart") {
      return true;
    }
  }
  return false;
}

Metadata ChecksumHeaders(const Record& record) {
  absl::string_view stored = ValueOf(record.system, "crc");
  const uint32_t type = ConsumeVarint(stored);
  for (const ChecksumAlgorithm& algorithm : kChecksumAlgorithms) {
    if ((type & algorithm.bit) == 0 || stored.size() < algorithm.bytes) continue;
    std::string value = absl::Base64Escape(stored.substr(0, algorithm.bytes));
    stored.remove_prefix(algorithm.bytes);
    const bool is_composite = (type & kChecksumOfParts) != 0 && (type & kChecksumOfFullObject) == 0;
    if (is_composite) absl::StrAppend(&value, "-", ConsumeVarint(stored));
    return {{absl::StrCat("x-amz-checksum-", algorithm.name), value},
            {"x-amz-checksum-type", is_composite ? "COMPOSITE" : "FULL_OBJECT"}};
  }
  return {};
}

absl::string_view ValueOf(const Metadata& metadata, const std::string& name) {
  const auto found = metadata.find(name);
  return found == metadata.end() ? absl::string_view() : found->second;
}

}  // namespace ballast::s3::importer::minio
