// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "admin/contract.h"
#include "common/base/byte_units.h"
#include "protos/admin_identities.pb.h"

// The archive of `mc admin cluster iam export` (docs/s3/minio_admin.md#export-and-import-users). Pure.

namespace ballast::admin::minio {

// Of the ZIP file, and of all its files together.
inline constexpr size_t kArchiveBytesMax = MiB(32);

// The JSON text of iam-assets/NAME.json by NAME. Any may be missing. Each is an object by name, with
// these values:
//   policies        the document
//   users           {"secretKey", "status": "enabled" or "disabled"}
//   groups          {"status", "members": [...]}
//   svcaccts        {"parent", "secretKey", "status": "on" or "off", "sessionPolicy": a document or
//                    null, "name", "description", "expiration": RFC 3339, "claims", "groups"}
//   user_mappings, group_mappings, stsuser_mappings    {"policy": names joined by commas}
// The file "ballast" has what an export could not put into these, as the JSON of api::Identities.
using ArchiveFiles = std::map<std::string, std::string>;

// What a conversion has left out.
struct Omission {
  std::string kind;  // "policy", "group", "mapping", "user", "key" or "file"
  std::string name;
  std::string reason;  // has no secret

  bool operator==(const Omission&) const = default;
};

struct ArchiveIdentities {
  api::Identities identities;
  std::vector<Omission> omissions;
};

// Users get `minio_rules`, and the service accounts of `root_user`, which may be empty, belong to the user
// "ballast". Those of other parents that are not among the users are omitted. Names and policies are validated by ImportIdentities, not
// here. INVALID_ARGUMENT names the file and the entry that is malformed.
// Mappings of DNs, and service accounts with the claim "ldapUser", belong to the directory.
absl::StatusOr<ArchiveIdentities> IdentitiesOfArchive(const ArchiveFiles& files,
                                                      absl::string_view root_user);

struct ExportedArchive {
  ArchiveFiles files;
  std::vector<Omission> omissions;
};

// MinIO gives nobody a right from the result that they lack in `identities`: an entry that it would
// misread or refuse is omitted, with those that depend on it, and is only in the file "ballast". The keys
// of the user "ballast" become service accounts of `root_user`, whose own key is left out.
ExportedArchive ArchiveOfIdentities(const api::Identities& identities, absl::string_view root_user,
                                    absl::Time now);

// Ignores files outside iam-assets/. INVALID_ARGUMENT if the ZIP file is damaged, too large, has a
// file twice or has none of these files.
absl::StatusOr<ArchiveFiles> UnzipArchive(absl::string_view zip,
                                          size_t bytes_max = kArchiveBytesMax);
// For a server, which also refuses an archive that its memory could not parse.
absl::StatusOr<ArchiveFiles> UnzipUploadedArchive(absl::string_view zip);
// What that accepts, before and after decompression: kArchiveBytesMax, or less with little memory.
size_t UploadedArchiveBytesMax();
// The files of any ZIP file whose names have this prefix and suffix, by the rest of their names.
absl::StatusOr<ArchiveFiles> UnzipFiles(absl::string_view zip, absl::string_view prefix,
                                        absl::string_view suffix, int64_t entries_max,
                                        size_t bytes_max = kArchiveBytesMax);
// Adds the omissions, if any, as omitted.txt.
absl::StatusOr<std::string> ZipArchive(const ExportedArchive& archive, absl::Time now);
// `entries` are by their whole names.
absl::StatusOr<std::string> ZipFiles(const ArchiveFiles& entries, absl::Time now);

}  // namespace ballast::admin::minio
