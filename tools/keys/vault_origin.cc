// SPDX-License-Identifier: Apache-2.0
#include "tools/keys/vault_origin.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/security/security_directory.h"
#include "gateway/s3/vault/transit.h"

namespace ballast::keys {
namespace {

constexpr char kWrappingLabel[] = "ballast wrapping key";

absl::Status WithVersionRemedy(const absl::Status& failure, absl::string_view ciphertext) {
  if (!absl::StrContains(failure.message(), "too old")) return failure;
  const absl::string_view rest = absl::StripPrefix(ciphertext, "vault:v");
  return {failure.code(),
          absl::StrCat(failure.message(), "; in Vault, lower min_decryption_version to ",
                       rest.substr(0, rest.find(':')),
                       ", start every node again with --sealing-key-wrap, and only then raise it")};
}

}  // namespace

absl::StatusOr<VaultKey> OpenVaultOrigin(const Vaults& vaults, const std::string& origin) {
  const std::vector<std::string> words = absl::StrSplit(origin, ' ');
  if (words.size() != 3 || words[0] != "vault")
    return absl::FailedPreconditionError("this release does not know the key service of a file");
  if (vaults.empty()) {
    return absl::InvalidArgumentError(
        "set MINIO_KMS_VAULT_ENDPOINT, MINIO_KMS_VAULT_KEY_NAME and the variables of a login");
  }
  absl::Status failure;
  for (const auto& vault : vaults) {
    const absl::StatusOr<std::string> key = vault->Decrypt(words[1], kWrappingLabel, words[2]);
    if (key.ok()) return VaultKey{vault.get(), {origin, *key}};
    if (failure.ok() || absl::IsUnavailable(key.status())) failure = key.status();
  }
  return WithVersionRemedy(failure, words[2]);
}

absl::StatusOr<VaultKey> NewVaultKey(const Vaults& vaults, std::string name) {
  const auto vault =
      absl::c_find_if(vaults, [](const auto& one) { return !one->settings().decrypt_only; });
  if (vault == vaults.end())
    return absl::InvalidArgumentError("every Vault has MINIO_KMS_VAULT_DECRYPT_ONLY");
  if (name.empty()) name = (*vault)->settings().key_name;
  const std::string key = security::RandomBytes(security::kSealingKeyBytes);
  ASSIGN_OR_RETURN(const std::string sealed, (*vault)->Encrypt(name, kWrappingLabel, key));
  return VaultKey{vault->get(), {absl::StrCat("vault ", name, " ", sealed), key}};
}

}  // namespace ballast::keys
