// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/ciphertext_entries.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/tags.h"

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

}  // namespace ballast::s3
