// SPDX-License-Identifier: Apache-2.0
#include "tools/import/disk_identities.h"

#include <map>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "common/types/key.h"
#include "gateway/admin/minio/encrypted_body.h"
#include "gateway/s3/policy/grants.h"
#include "tools/import/identity_import.h"
#include "tools/import/master_key.h"
#include "tools/import/minio/directory.h"
#include "tools/import/minio/identity_files.h"
#include "tools/import/minio/key_walker.h"
#include "tools/import/minio/version_reader.h"

namespace ballast::s3::importer {
namespace {

constexpr uint64_t kIdentityFileBytesMax = MiB(4);

absl::StatusOr<std::string> ReadIdentityFile(const std::string& key, const minio::Version& version,
                                             const MinioDisks& disks) {
  absl::StatusOr<std::string> bytes = minio::ReadVersion(version, kIdentityFileBytesMax);
  RETURN_IF_ERROR(minio::ExplainAccess(bytes.status()));
  if (minio::IsSealedByKeyService(*bytes)) return OpenSealedFile(disks.kms_secret_key, key, *bytes);
  if (IsValidUtf8(*bytes)) return bytes;
  absl::StatusOr<std::string> plain =
      admin::minio::DecryptBody(absl::StrCat(disks.root_user, ":", disks.root_password), *bytes);
  if (plain.ok()) return plain;
  if (!absl::IsInvalidArgument(plain.status())) {
    return absl::UnavailableError(plain.status().message());
  }
  return absl::PermissionDeniedError(
      "MinIO's users and keys are encrypted with its root user and password; set MINIO_ROOT_USER "
      "and MINIO_ROOT_PASSWORD to those that it last ran with");
}

}  // namespace

absl::StatusOr<api::Identities> ReadDiskIdentities(const minio::Deployment& deployment,
                                                   const MinioDisks& disks, Report& report,
                                                   const client::Cancellation& cancel) {
  const auto fail = [&report](const std::string& key, absl::string_view reason) {
    report.AddFailure(minio::kSystemBucket, key, "", reason, Report::Failure::kUnconvertible);
  };
  minio::IdentityFiles files;
  bool may_widen_rights = false;
  minio::KeyWalker walker(deployment, minio::kSystemBucket, minio::kIdentityPrefix);
  while (true) {
    if (cancel.cancelled()) return absl::CancelledError("interrupted");
    ASSIGN_OR_RETURN(const auto stored, walker.Next());
    if (stored == nullptr) break;
    if (stored->versions.empty()) continue;
    const minio::Version& version = stored->versions.back();
    const minio::IdentityKind kind = minio::KindOfIdentityFile(stored->key);
    const bool hides_files = stored->files.empty();  // a directory that cannot be listed
    if ((kind == minio::IdentityKind::kNone && !hides_files) || version.record.is_marker) continue;
    if (version.is_dangling) {
      report.AddNote(minio::kSystemBucket, stored->key, "most disks do not have it");
      continue;
    }
    const absl::StatusOr<std::string> text = ReadIdentityFile(stored->key, version, disks);
    if (!minio::IsDiskFault(text.status())) RETURN_IF_ERROR(text.status());
    const absl::Status status = text.ok() ? files.Add(stored->key, *text) : text.status();
    if (status.ok()) continue;
    fail(stored->key, status.message());
    may_widen_rights |= kind != minio::IdentityKind::kCredentials;
  }
  absl::StatusOr<api::Identities> identities =
      may_widen_rights
          ? absl::DataLossError("a policy or group that may deny something is unreadable")
          : IdentitiesOfFiles(files.Archive(), disks.root_user, report);
  if (identities.ok()) return identities;
  fail(minio::kIdentityPrefix,
       absl::StrCat("no user or key is converted: ", identities.status().message()));
  return api::Identities();
}

absl::StatusOr<minio::ServerConfig> ReadServerConfig(const minio::Deployment& deployment,
                                                     const MinioDisks& disks) {
  ASSIGN_OR_RETURN(const auto stored,
                   minio::LoadKey(deployment, minio::kSystemBucket, minio::kServerConfigKey));
  if (stored->directories.empty()) return minio::ServerConfig();
  ASSIGN_OR_RETURN(std::string file, minio::ReadSystemObject(deployment, minio::kServerConfigKey));
  if (minio::IsSealedByKeyService(file)) {
    ASSIGN_OR_RETURN(file, OpenSealedFile(disks.kms_secret_key, minio::kServerConfigKey, file));
  } else if (!IsValidUtf8(file)) {
    ASSIGN_OR_RETURN(file,
                     admin::minio::DecryptBody(disks.root_user + ":" + disks.root_password, file));
  }
  return minio::ParseServerConfig(file);
}

void ApplyServerConfig(const minio::Deployment& deployment, const MinioDisks& disks,
                       bool is_adopted, api::Identities& identities, Report& report) {
  const absl::StatusOr<minio::ServerConfig> config = ReadServerConfig(deployment, disks);
  auto [names, others] = s3::config::Classify(config.value_or(minio::ServerConfig()).settings);
  names.insert(names.end(), others.begin(), others.end());
  if (!is_adopted && (!config.ok() || !names.empty())) {
    report.AddNote("", "MinIO's stored configuration",
                   config.ok()
                       ? "not applied; see 'mc admin config import': " + absl::StrJoin(names, ", ")
                       : absl::StrCat("unreadable: ", config.status().message()));
  }
  if (disks.root_access.value_or(config.ok() && config->root_access)) return;
  for (api::Identities::Key& key : *identities.mutable_keys()) {
    if (key.user() != iam::kStoreAccount || key.disabled()) continue;
    key.set_disabled(true);
    report.AddNote(
        "", "service account " + key.id(),
        "it is disabled, because MinIO's root access is off or unknown; see 'ballast key enable'");
  }
}

}  // namespace ballast::s3::importer
