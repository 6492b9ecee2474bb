// SPDX-License-Identifier: Apache-2.0
#include "tools/import/sealed_file.h"

#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/security/crypto.h"
#include "gateway/admin/minio/encrypted_body.h"

namespace ballast::s3::importer {
namespace {

constexpr size_t kSealedPrefixBytes = 5;
constexpr size_t kWrappedKeyBytes = 48;  // with its tag
constexpr size_t kWrappingIvBytes = 16;

// Empty if it is absent or malformed.
std::string Base64Member(const nlohmann::json& object, const char* name) {
  std::string bytes;
  const bool valid = object.contains(name) && object[name].is_string() &&
                     absl::Base64Unescape(object[name].get<std::string>(), &bytes);
  return valid ? bytes : "";
}

absl::StatusOr<std::string> UnwrapDataKey(const std::string& master, const std::string& stored,
                                          const std::string& context) {
  std::string wrapped = stored;
  if (const auto older = nlohmann::json::parse(stored, nullptr, false); older.is_object()) {
    wrapped =
        Base64Member(older, "bytes") + Base64Member(older, "iv") + Base64Member(older, "nonce");
  }
  if (wrapped.size() < kWrappedKeyBytes + kWrappingIvBytes) return absl::DataLossError("truncated");
  return security::Unseal(
      security::HmacSha256(master, wrapped.substr(kWrappedKeyBytes, kWrappingIvBytes)), context,
      wrapped.substr(kWrappedKeyBytes + kWrappingIvBytes) + wrapped.substr(0, kWrappedKeyBytes));
}

}  // namespace

absl::StatusOr<std::string> OpenSealedFile(absl::string_view kms_secret_key, absl::string_view key,
                                           absl::string_view file) {
  const absl::Status locked = absl::FailedPreconditionError(
      "it is encrypted by MinIO's key service, and MINIO_KMS_SECRET_KEY does not hold its key");
  std::string master;
  if (!absl::Base64Unescape(kms_secret_key.substr(kms_secret_key.find(':') + 1), &master) ||
      master.empty()) {
    return locked;
  }
  size_t length = 0;
  for (size_t i = kSealedPrefixBytes - 1; i > 0; --i)
    length = length << 8 | static_cast<uint8_t>(file[i]);
  const absl::string_view text = file.substr(kSealedPrefixBytes, length);
  const auto header = nlohmann::json::parse(text.begin(), text.end(), nullptr, false);
  for (const char* bucket : {".minio.sys/", ""}) {
    const auto data_key = UnwrapDataKey(master, Base64Member(header, "kmskey"),
                                        absl::StrCat(R"({".minio.sys":")", bucket, key, "\"}"));
    if (!data_key.ok()) continue;
    using admin::minio::BodyCipher;
    const bool is_aes = header.contains("algorithm") && header["algorithm"] == "AES-256-GCM";
    return admin::minio::DecryptFragments(
        *data_key, Base64Member(header, "nonce"),
        is_aes ? BodyCipher::kArgon2idAesGcm : BodyCipher::kArgon2idChaCha20,
        file.substr(kSealedPrefixBytes + text.size()));
  }
  return locked;
}

}  // namespace ballast::s3::importer
