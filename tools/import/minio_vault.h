// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "gateway/s3/model/minio_config.h"
#include "tools/import/minio/data_keys.h"
#include "tools/keys/vault_wrapping.h"

namespace ballast::s3::importer {

// Opens the data keys of a MinIO that used Vault without KES (docs/internals/formats/minio_disk.md#encryption).
// Thread-safe.
class MinioVault {
 public:
  // Runs an attempt, and may repeat it while it is UNAVAILABLE.
  using Retry = std::function<absl::Status(absl::FunctionRef<absl::Status()>)>;

  explicit MinioVault(keys::VaultAccess access, Retry retry = nullptr);

  // Uses MinIO's `stored` settings only if the variables name no Vault. It must not outlive this object.
  minio::MasterKeys::Vault Opener(const config::Settings& stored);
  bool has_opened_a_key() const { return has_opened_; }

 private:
  absl::StatusOr<std::string> Decrypt(vault::Transit& transit, const std::string& name,
                                      const std::string& context, const std::string& sealed);

  const keys::VaultAccess access_;
  const Retry retry_;
  std::atomic<bool> has_opened_ = false;
};

}  // namespace ballast::s3::importer
