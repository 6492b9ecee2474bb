// SPDX-License-Identifier: Apache-2.0
#include "tools/keys/vault_wrapping.h"

#include <unistd.h>

#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/status_macros.h"
#include "common/security/security_directory.h"
#include "gateway/s3/model/config_files.h"
#include "gateway/s3/vault/transit.h"
#include "tools/keys/vault_origin.h"

namespace ballast::keys {
namespace {

void KeepTransient(const absl::Status& status, absl::Status& failure) {
  if (failure.ok() || absl::IsUnavailable(status)) failure = status;
}

}  // namespace

VaultAccess VaultAccess::OfEnvironment() {
  VaultAccess access;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    if (!absl::StartsWith(*entry, kVaultVariablePrefix)) continue;
    const std::pair<std::string, std::string> variable =
        absl::StrSplit(*entry, absl::MaxSplits('=', 1));
    if (!variable.second.empty()) access.variables.insert(variable);
  }
  // Without a file of authorities, the connection fails and names the certificate.
  access.variables = s3::config::ReadVariableFiles(access.variables).value_or(access.variables);
  return access;
}

absl::StatusOr<std::vector<std::shared_ptr<s3::vault::Transit>>> VaultAccess::Clients() const {
  ASSIGN_OR_RETURN(
      const auto entries,
      s3::vault::AllSettingsOf(s3::config::SettingsOfVariables(variables), authorities));
  std::vector<std::shared_ptr<s3::vault::Transit>> clients;
  clients.reserve(entries.size());
  for (const auto& entry : entries) clients.push_back(std::make_shared<s3::vault::Transit>(entry));
  return clients;
}

std::vector<std::string> FindVaultOrigins(FileSystem& fs,
                                          const std::vector<std::string>& directories) {
  std::set<std::string> origins;
  for (const std::string& directory : directories) {
    for (const auto& file : security::ListWrappedFiles(fs, directory)) origins.insert(file.origin);
  }
  origins.erase(security::kSecretKeyOrigin);
  return {origins.begin(), origins.end()};
}

VaultWrapping::VaultWrapping(VaultAccess access) : access_(std::move(access)) {}

absl::Status VaultWrapping::Configure() {
  if (!vaults_.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(vaults_, access_.Clients());
  return absl::OkStatus();
}

absl::Status VaultWrapping::Open(const std::string& origin) {
  RETURN_IF_ERROR(Configure());
  ASSIGN_OR_RETURN(const VaultKey opened, OpenVaultOrigin(vaults_, origin));
  opened_[origin] = {opened.by, opened.key.key};
  security::AddUnwrappingKey(opened.key);
  return absl::OkStatus();
}

absl::Status VaultWrapping::Unlock(const std::vector<std::string>& origins) {
  absl::Status failure;
  for (const std::string& origin : origins) {
    if (!opened_.contains(origin)) KeepTransient(Open(origin), failure);
  }
  return failure;
}

absl::StatusOr<security::WrappingKey> VaultWrapping::KeyUnder(std::string name) {
  RETURN_IF_ERROR(Configure());
  ASSIGN_OR_RETURN(const VaultKey fresh, NewVaultKey(vaults_, std::move(name)));
  const std::string& origin = fresh.key.origin;
  // Up to the version.
  const std::string prefix = origin.substr(0, origin.rfind(':') + 1);
  for (const auto& [known, opened] : opened_) {
    if (opened.by == fresh.by && absl::StartsWith(known, prefix))
      return security::WrappingKey{known, opened.key};
  }
  return fresh.key;
}

absl::Status UnlockFromEnvironment(const std::vector<security::WrappedFile>& files) {
  VaultWrapping vault(VaultAccess::OfEnvironment());
  for (const security::WrappedFile& file : files) {
    if (file.origin == security::kSecretKeyOrigin) continue;
    const absl::Status status = vault.Unlock({file.origin});
    if (status.ok()) continue;
    return absl::FailedPreconditionError(
        absl::StrCat(security::LockedFileError(file).message(), ": ", status.message()));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> OpenSealingKey(const std::string& path, const std::string& text) {
  std::optional<security::WrappedFile> file = security::ParseWrappedFile(text);
  if (!file.has_value() || file->is_private_key) return security::ParseSealingKey(text);
  file->path = path;
  RETURN_IF_ERROR(UnlockFromEnvironment({*file}));
  std::string key = security::ParseSealingKey(text);
  if (key.empty()) return security::LockedFileError(*file);
  return key;
}

}  // namespace ballast::keys
