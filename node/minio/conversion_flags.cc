// SPDX-License-Identifier: Apache-2.0
#include <memory>

#include "common/types/error.h"
#include "node/minio/conversion.h"
#include "node/start/start_wait.h"
#include "tools/import/minio_vault.h"

namespace ballast::standalone {

absl::Status ConversionFlags::Validate() const {
  for (const char* known : {"check", "prepare", "convert", "consume", "ignore", "abandon"}) {
    if (mode == known) return absl::OkStatus();
  }
  return InvalidArgument(
      "--minio-data must be check, prepare, convert, consume, ignore or abandon");
}

s3::importer::MinioDisks ConversionFlags::Source() const {
  s3::importer::MinioDisks source;
  source.root_user = root_user;
  source.root_password = root_password;
  source.kms_secret_key = kms_secret_key;
  source.variables = vault.variables;  // all that the node applies
  source.skips_locked = skip_unconvertible;
  source.root_access = true;  // RestrictRoot disables the keys, in a way that can be undone
  source.is_live = prepares() || mode == "check";
  const s3::importer::MinioVault::Retry wait = [](absl::FunctionRef<absl::Status()> attempt) {
    return RetryFor(absl::InfiniteDuration(), attempt);
  };
  source.vault =
      std::make_shared<s3::importer::MinioVault>(vault, mode == "check" ? nullptr : wait);
  return source;
}

}  // namespace ballast::standalone
