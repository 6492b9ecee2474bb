// SPDX-License-Identifier: Apache-2.0
#include "tools/backup/restore_host.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "common/security/certificates.h"
#include "common/security/security_directory.h"
#include "common/types/node_addresses.h"

namespace ballast::backup {
namespace {

// The disks' node among those of the backup. Disks without one take the place of the node that led. A node that the
// restored cluster does not know could neither register nor renew its certificate.
absl::StatusOr<RestoredNode> FindRestoredNode(const BackupContents& contents,
                                              const security::StoredSecurity& node,
                                              absl::Time now) {
  if (contents.nodes.empty() && node.node_id == 0) return RestoredNode();
  uint32_t highest = node.node_id;
  for (const auto& [principal, id] : contents.node_ids) highest = std::max(highest, id);
  const auto found = [&](uint32_t id_in_backup) {
    return RestoredNode{.id_in_backup = id_in_backup, .id = IdAfterRestore(highest, now)};
  };
  if (contents.nodes.empty() || node.node_id == 0) return found(contents.groups[0].node_id());
  if (const auto certificate = security::ReadCertificate(node.credentials.certificate);
      certificate.ok()) {
    const auto own = contents.node_ids.find(certificate->holder.id);
    if (own != contents.node_ids.end() && !contents.revoked.contains(own->first))
      return found(own->second);
  }
  // An earlier restore may have changed its id and its principal, or the machine has replaced one of its name.
  for (const auto& [id, name] : contents.nodes) {
    if (name == node.name) return found(id);
  }
  const auto name = [](std::string* text, const auto& entry) { text->append(entry.second); };
  return absl::FailedPreconditionError(absl::StrCat(
      "this machine joined after the backup was taken, or was removed before. Restore it on ",
      absl::StrJoin(contents.nodes, " or ", name),
      ", or to an empty directory with a copy of security/sealing.key; this machine "
      "can then join with its data"));
}

// Has InstallMetadata move aside the certificates and private keys, and with `with_state` what the node knows of its cluster. The
// authority goes last, so that a repeated restore finds the rest. Returns whether there was any.
bool ReplaceCredentials(FileSystem& fs, std::vector<Disk>& disks, bool with_state) {
  bool found = false;
  for (Disk& disk : disks) {
    if (!fs.Exists(JoinPath(disk.path, "security/ca.pem")).value_or(false)) continue;
    found = true;
    for (const char* name :
         {"cert.pem", "administrator.pem", "key.pem", "next-key.pem", "state", "ca.pem"}) {
      if (!with_state && name == absl::string_view("state")) continue;
      const std::string entry = JoinPath(security::kSecurityDirectoryName, name);
      if (fs.Exists(JoinPath(disk.path, entry)).value_or(false)) disk.replaced.push_back(entry);
    }
  }
  return found;
}

}  // namespace

absl::StatusOr<Host> PrepareHost(FileSystem& fs, const BackupContents& contents,
                                 const RestoreOptions& options, std::vector<Disk>& disks,
                                 RestoreReport& report) {
  const auto store =
      security::SecurityStore::Open(fs, {JoinPath(report.home, security::kSecurityDirectoryName)});
  report.unsecured =
      !options.separate && !contents.secured && ReplaceCredentials(fs, disks, /*with_state=*/true);
  const security::StoredSecurity node =
      store.ok() && !report.unsecured ? (*store)->Get() : security::StoredSecurity();
  report.knows_revocations = node.has_certificate() || node.node_id != 0;

  Host host;
  if (contents.secured) host.revocations = RevocationsOf(node, options.now);
  if (node.node_id != 0 && node.cluster_id == contents.header.cluster_id()) {
    host.member_id = node.node_id;
    host.address = node.address;
  }
  if (options.separate) return host;

  ASSIGN_OR_RETURN(host.node, FindRestoredNode(contents, node, options.now));
  host.member_id = host.node.id;
  const auto entry = contents.nodes.find(host.node.id_in_backup);
  if (node.node_id == 0 && entry != contents.nodes.end()) report.takes_place_of = entry->second;

  // The node then enrolls with the restored authority. A repeated restore finds a node without a certificate.
  const bool outdated =
      node.has_certificate() ? HasOtherCredentials(contents, node) : node.node_id != 0;
  // The former cluster would accept its present credentials. New ones need the sealing key.
  const bool known_elsewhere = report.has_other_machines && !node.sealing_key.empty();
  if (outdated || known_elsewhere || report.new_authority) {
    ReplaceCredentials(fs, disks, /*with_state=*/false);
  }
  return host;
}

format::Group GroupOnHost(format::Group group, const Host& host) {
  if (group.group_id() > 1) return group;
  if (host.member_id != 0) group.set_node_id(host.member_id);
  if (!host.address.empty()) {
    group.set_address(WithPortOffset(host.address, group.group_id() == 0 ? 0 : kMasterPortOffset));
  }
  return group;
}

}  // namespace ballast::backup
