// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio_vault.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/s3/vault/transit.h"

namespace ballast::s3::importer {
namespace {

// Only the keys that MinIO had: a volume must not name a file to be sent as a token.
config::Values VariablesOfStoredVault(const config::Settings& stored) {
  config::Values variables;
  for (const char* key :
       {"endpoint", "key_name", "namespace", "approle_id", "approle_secret", "capath"}) {
    const std::string value = config::ValueOf(stored, config::kVault, key);
    if (!value.empty()) variables[config::VariableOf(config::kVault, key)] = value;
  }
  return variables;
}

}  // namespace

MinioVault::MinioVault(keys::VaultAccess access, Retry retry)
    : access_(std::move(access)), retry_(std::move(retry)) {}

absl::StatusOr<std::string> MinioVault::Decrypt(vault::Transit& transit, const std::string& name,
                                                const std::string& context,
                                                const std::string& sealed) {
  std::string key;
  const auto attempt = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(key, transit.DecryptWithContext(name, context, sealed));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(retry_ == nullptr ? attempt() : retry_(attempt));
  has_opened_ = true;
  return key;
}

minio::MasterKeys::Vault MinioVault::Opener(const config::Settings& stored) {
  auto clients = access_.Clients();
  if (clients.ok() && clients->empty())
    clients = keys::VaultAccess{VariablesOfStoredVault(stored), access_.authorities}.Clients();
  if (clients.ok() && clients->empty()) return nullptr;
  return [this, clients](const std::string& name, const std::string& context,
                         const std::string& sealed) -> absl::StatusOr<std::string> {
    RETURN_IF_ERROR(clients.status());
    absl::Status failure;
    for (const auto& transit : *clients) {
      absl::StatusOr<std::string> key = Decrypt(*transit, name, context, sealed);
      if (key.ok()) return key;
      if (failure.ok() || absl::IsFailedPrecondition(failure)) failure = key.status();
    }
    return failure;
  };
}

}  // namespace ballast::s3::importer
