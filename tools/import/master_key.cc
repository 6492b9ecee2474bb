// SPDX-License-Identifier: Apache-2.0
#include "tools/import/master_key.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/admin/minio/encrypted_body.h"
#include "protos/admin_s3.pb.h"
#include "tools/import/disk_identities.h"
#include "tools/import/minio/data_keys.h"
#include "tools/import/minio/directory.h"
#include "tools/import/minio/identity_files.h"
#include "tools/import/minio/server_config.h"
#include "tools/import/minio_vault.h"

namespace ballast::s3::importer {
namespace {

absl::Status MasterKeyError(absl::string_view what) {
  return absl::PermissionDeniedError(absl::StrCat(
      "cannot read MinIO's ", what,
      ". Set it to the value that MinIO last ran with. If MinIO uses KES (MINIO_KMS_KES_*), only "
      "KES opens its data, even if Vault is behind it: start MinIO again, start Ballast on empty "
      "directories, and run 'ballast import URL' with MinIO's URL"));
}

}  // namespace

minio::MasterKeys MasterKeysOf(const minio::Deployment& deployment, const MinioDisks& disks) {
  minio::MasterKeys found(disks.kms_secret_key);
  if (disks.vault == nullptr) return found;
  const auto stored = ReadServerConfig(deployment, disks).value_or(minio::ServerConfig());
  found.vault = disks.vault->Opener(stored.settings);
  return found;
}

absl::StatusOr<std::string> OpenSealedFile(absl::string_view kms_secret_key, absl::string_view key,
                                           absl::string_view file) {
  using admin::minio::BodyCipher;
  ASSIGN_OR_RETURN(const minio::SealedFile sealed,
                   minio::OpenFileHeader(kms_secret_key, key, file));
  auto plain = admin::minio::DecryptFragments(
      sealed.key, sealed.nonce,
      sealed.is_aes ? BodyCipher::kArgon2idAesGcm : BodyCipher::kArgon2idChaCha20,
      sealed.fragments);
  if (!plain.ok()) return absl::DataLossError("its encrypted bytes are damaged");
  return plain;
}

absl::Status CheckMasterKey(const minio::Deployment& deployment, const MinioDisks& disks) {
  if (disks.kms_secret_key.empty() && disks.skips_locked) return absl::OkStatus();
  const auto stored = minio::ReadSystemObject(deployment, minio::kServerConfigKey);
  if (!minio::IsDiskFault(stored.status())) RETURN_IF_ERROR(stored.status());
  const std::string file = stored.value_or("");
  if (!minio::IsSealedByKeyService(file)) return absl::OkStatus();
  const absl::Status opened =
      minio::OpenFileHeader(disks.kms_secret_key, minio::kServerConfigKey, file).status();
  if (!absl::IsUnimplemented(opened)) return absl::OkStatus();
  return MasterKeyError(absl::StrCat("configuration: ", opened.message()));
}

absl::Status CheckNothingLocked(const Report& survey, const MinioDisks& disks) {
  if (disks.skips_locked) return absl::OkStatus();
  for (const std::string& line : survey.FailureLines()) {
    if (absl::StrContains(line, minio::kMasterKeyVariable)) return MasterKeyError(line);
    if (absl::StrContains(line, minio::kVaultVariables)) {
      return absl::PermissionDeniedError(absl::StrCat(
          "cannot read MinIO's ", line, ". Set them to the values that MinIO last ran with"));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckDestinationKey(const AdminCall& admin, bool with_secrets) {
  v1::admin::KeyRing ring;
  if (admin != nullptr) RETURN_IF_ERROR(admin(v1::admin::GetEncryptionRequest(), ring));
  if (ring.sealing_key_is_wrapped() ||
      (!with_secrets &&
       (ring.master_key().source() == "key_file" || ring.master_key().has_vault_key())))
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      "MinIO's key is not on its disks, but the destination may protect the copies only with one "
      "that is. Import into a store that has --sealing-key-wrap or was created with "
      "MINIO_KMS_SECRET_KEY, or pass --allow-key-on-disks");
}

}  // namespace ballast::s3::importer
