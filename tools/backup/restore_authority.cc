// SPDX-License-Identifier: Apache-2.0
#include "tools/backup/restore_authority.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/security/certificates.h"
#include "common/security/crypto.h"
#include "common/types/authority_key.h"
#include "common/types/role.h"
#include "protos/shardctl_log.pb.h"
#include "tools/backup/restore_keys.h"

namespace ballast::backup {
namespace {

// Also if an earlier restore has moved it aside, and no start has followed. Empty if there is none.
std::string LastTrustedAuthority(FileSystem& fs, const std::string& disk) {
  constexpr char kFile[] = "security/ca.pem";
  std::string moved;
  for (int number = 1;; ++number) {
    const std::string aside = JoinPath(disk, absl::StrCat("metadata.before-restore-", number));
    if (!fs.Exists(aside).value_or(false)) break;
    moved = ReadFile(fs, JoinPath(aside, kFile)).value_or(moved);
  }
  return ReadFile(fs, JoinPath(disk, kFile)).value_or(moved);
}

}  // namespace

absl::StatusOr<std::string> PlanAuthority(FileSystem& fs, const BackupContents& contents,
                                          const RestoreOptions& options, RestoreReport& report) {
  if (!contents.secured) return std::string();
  const std::set<std::string> keys = SealingKeysOnDisks(fs, options.disks);
  std::set<std::string> trusted;
  for (const std::string& disk : options.disks) trusted.insert(LastTrustedAuthority(fs, disk));
  trusted.erase("");
  // Each rotation also adds a sealing key, which is all that the operator puts on new disks.
  const bool rotated =
      trusted.empty()
          ? std::cmp_greater(keys.size(), std::max(1, contents.header.sealing_key_ids_size()))
          : trusted != std::set<std::string>{contents.authority};
  report.old_keys = contents.rotating || rotated;
  if (!report.old_keys && !options.new_authority) return std::string();
  const auto key = absl::c_find_if(keys, [&](const std::string& one) {
    return security::Unseal(one, kAuthorityKeyContext, contents.sealed_authority_key).ok();
  });
  report.new_authority = key != keys.end();
  if (report.new_authority) return *key;
  if (!options.new_authority) return std::string();
  return absl::FailedPreconditionError(
      "--new-authority needs the backup's sealing key; put your copy in DISK/security");
}

absl::StatusOr<std::string> WithNewAuthority(const std::string& image,
                                             const std::string& cluster_id,
                                             const std::string& sealing_key, absl::Time now) {
  v1::shardctl_log::Image parsed;
  if (!parsed.ParseFromString(image)) {
    return absl::DataLossError("the controller's image is damaged");
  }
  auto& record = *parsed.mutable_cluster();
  const std::string key = security::GenerateKey();
  ASSIGN_OR_RETURN(*record.mutable_authority(), security::MakeAuthority(key, cluster_id, now));
  record.set_sealed_authority_key(security::Seal(sealing_key, kAuthorityKeyContext, key));
  record.clear_invitations();  // a start with --cluster-secret adds the standing one again
  const auto now_ms = static_cast<uint64_t>(absl::ToUnixMillis(now));
  for (auto& principal : *record.mutable_principals()) {
    if (principal.revoked() || principal.role() == RoleName(Role::kNode)) continue;
    principal.set_expires_unix_ms(std::min(principal.expires_unix_ms(), now_ms));
  }
  return parsed.SerializeAsString();
}

}  // namespace ballast::backup
