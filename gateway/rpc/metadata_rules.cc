// SPDX-License-Identifier: Apache-2.0
#include "gateway/rpc/metadata_rules.h"

#include "absl/strings/match.h"
#include "gateway/s3/api/encryption.h"
#include "gateway/s3/model/object_facts.h"

namespace ballast::gateway_rpc {

EntryUse UseOfEntry(absl::string_view name, bool is_signed) {
  if (!is_signed) {
    if (name == s3::kEtagName || s3::IsChecksumName(name)) return EntryUse::kComputed;
    const bool of_ciphertext = name == s3::kEncryptionName || name == s3::kPlainSizeName ||
                               name == s3::kPartGroupsName || name == s3::kSealedChecksumsName;
    return of_ciphertext ? EntryUse::kRefused : EntryUse::kStored;
  }
  if (name == s3::kTaggingName || name == s3::kRedirectName || name == s3::param::kSse.name ||
      name == s3::param::kSseKmsKey.name || name == s3::param::kSseKmsContext.name) {
    return EntryUse::kS3Header;
  }
  const bool of_s3 = absl::StartsWithIgnoreCase(name, "x-amz-") &&
                     !absl::StartsWithIgnoreCase(name, "x-amz-meta-");
  return of_s3 || s3::IsInternalName(name) ? EntryUse::kRefused : EntryUse::kStored;
}

bool IsShownEntry(absl::string_view name, bool is_signed) {
  // Reading tags is a right of its own.
  return UseOfEntry(name, is_signed) != EntryUse::kRefused &&
         !(is_signed && name == s3::kTaggingName);
}

}  // namespace ballast::gateway_rpc
