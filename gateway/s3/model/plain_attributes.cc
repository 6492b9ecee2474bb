// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/plain_attributes.h"

#include <string>

#include "absl/strings/escaping.h"
#include "gateway/s3/model/object_facts.h"

namespace ballast::s3 {

std::optional<uint32_t> PlainCrc32cOf(const v1::ObjectInfo& object) {
  if (!IsEncrypted(object)) return object.crc32c();
  // A composite checksum is not valid base64.
  std::string bytes;
  if (!absl::Base64Unescape(MetadataOf(object, "x-amz-checksum-crc32c"), &bytes) ||
      bytes.size() != sizeof(uint32_t)) {
    return std::nullopt;
  }
  uint32_t crc = 0;
  for (const char byte : bytes) crc = crc << 8 | static_cast<uint8_t>(byte);
  return crc;
}

}  // namespace ballast::s3
