// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

// The objects below .minio.sys in which MinIO keeps users, keys, groups and policies. Pure.

namespace ballast::s3::importer::minio {

inline constexpr char kIdentityPrefix[] = "config/iam/";

enum class IdentityKind {
  kNone,         // such as a temporary session
  kCredentials,  // a user or service account
  kRights,       // a policy, a group, or the policies attached to somebody
};
IdentityKind KindOfIdentityFile(absl::string_view key);

bool IsSealedByKeyService(absl::string_view file);

// Collects them in the form of `mc admin cluster iam export`.
class IdentityFiles {
 public:
  // Requires: its kind is not kNone. DATA_LOSS if it is malformed; it is then not added.
  absl::Status Add(absl::string_view key, absl::string_view file);

  // As ArchiveFiles in gateway/admin/minio/iam_archive.h.
  std::map<std::string, std::string> Archive() const;

 private:
  std::map<std::string, std::string> members_;  // of each JSON object, joined by commas
};

}  // namespace ballast::s3::importer::minio
