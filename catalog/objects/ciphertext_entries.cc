// SPDX-License-Identifier: Apache-2.0
#include "catalog/objects/ciphertext_entries.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "catalog/documents/tags.h"
#include "catalog/protocol/errors.h"

namespace ballast::s3 {
namespace {

constexpr absl::string_view kCiphertextEntryNames[] = {
    kEncryptionName,     kEtagName,      kPartsName,        kPartSizesName,
    kPartGroupsName,     kPlainSizeName, kChecksumTypeName, kChecksumAlgorithmName,
    kSealedChecksumsName};

}  // namespace

std::string EncodeCiphertextEntries(const v1::ObjectInfo& object) {
  Tags entries;
  for (const absl::string_view name : kCiphertextEntryNames) {
    const absl::string_view value = MetadataOf(object, name);
    if (!value.empty()) entries.emplace(name, value);
  }
  entries.emplace(kEtagName, EtagOf(object));
  return EncodeTags(entries);
}

absl::StatusOr<client::MetadataPairs> DecodeCiphertextEntries(absl::string_view text) {
  Tags entries = DecodeTags(text);
  const auto is_known = [](const auto& entry) {
    return absl::c_linear_search(kCiphertextEntryNames, entry.first) &&
           absl::c_all_of(entry.second, absl::ascii_isprint);
  };
  if (!absl::c_all_of(entries, is_known) || entries[kEtagName].empty() ||
      !crypto::Envelope::IsCustomer(entries[kEncryptionName]) ||
      !crypto::Envelope::Parse(entries[kEncryptionName]).ok()) {
    return MakeError(kInvalidArgument, "the entries are not those of an SSE-C object");
  }
  return client::MetadataPairs(entries.begin(), entries.end());
}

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
