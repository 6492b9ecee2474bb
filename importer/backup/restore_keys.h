// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "catalog/identity/key_findings.h"
#include "client/backup/backup_file.h"
#include "common/env/files/file_system.h"
#include "common/security/security_directory.h"
#include "protos/shardctl_service.pb.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::backup {

struct BackupContents {
  format::Header header;
  std::vector<format::Group> groups;  // the controller first
  std::vector<GroupId> owners;        // index = shard
  v1::Registry registry;
  bool has_layout = false;  // ballastd has formed groups, at any time
  bool secured = false;
  std::string authority;
  std::string sealed_authority_key;
  std::map<std::string, std::string> principals;  // their public keys, by id
  std::set<std::string> revoked;                  // of those
  std::map<uint32_t, std::string> nodes;          // the names of the active ones, by id
  std::map<std::string, uint32_t> node_ids;       // of all nodes, by principal id
  std::map<std::string, std::string> machines;    // the names of nodes, by chunk server id
  bool rotating = false;                          // it was taken during a rotation of the keys
};

// Reads the whole file, loads each image as its server would, and checks that every shard is served
// by exactly its owner. `visit` sees each shard once. Holds one shard in memory at a time.
// Errors: as BackupReader.
absl::StatusOr<BackupContents> VerifyBackup(File& file,
                                            absl::FunctionRef<void(const master::Shard&)> visit);

// How a restore treats the keys on the disks, which may be from before or after a rotation.

std::set<std::string> SealingKeysOnDisks(FileSystem& fs, const std::vector<std::string>& disks);

// The sealing keys that the backup names and no disk has.
std::vector<std::string> MissingSealingKeys(FileSystem& fs, const std::vector<std::string>& disks,
                                            const format::Header& header);

// FAILED_PRECONDITION, naming the keys, if one is missing and a disk has another sealing.key. Disks without one pass,
// so that a store can be restored after the loss of its key.
absl::Status CheckSealingKeys(FileSystem& fs, const std::vector<std::string>& disks,
                              const format::Header& header);

// A secret of an access key or an OpenID provider. It identifies the sealing key if the header names none.
std::optional<client::SealedSecret> SampleOf(absl::string_view key, absl::string_view value);
std::optional<client::SealedSecret> FindSample(const master::Shard& shard);

// Makes the backup's newest key the current one, if the disks have it. They keep all others. For a backup
// that names no key, it is the one that opens the authority's key, or else `sample`.
absl::Status UseSealingKeyOf(FileSystem& fs, const std::vector<std::string>& disks,
                             const BackupContents& contents,
                             const std::optional<client::SealedSecret>& sample);

// Lets a node start again that was locked out after the backup.
absl::Status LiftLockOut(FileSystem& fs, const std::vector<std::string>& disks);

// Whether the node's certificate is not the one that the backup knows.
bool HasOtherCredentials(const BackupContents& contents, const security::StoredSecurity& node);

// The node of a secured ballastd that a backup is restored on. With both ids 0, there is none.
struct RestoredNode {
  uint32_t id_in_backup = 0;
  uint32_t id = 0;
};

// The credentials that the disks know to be revoked, also after the backup.
struct Revocations {
  std::set<std::string> principal_ids;
  absl::Time known_at;
};
Revocations RevocationsOf(const security::StoredSecurity& node, absl::Time now);

// An id above all that the cluster has given out, also after the backup or after an earlier restore. Those of
// later nodes follow it, so no Raft message of the former cluster is addressed to a node of the restored one.
uint32_t IdAfterRestore(uint32_t highest_known, absl::Time now);

struct ControllerImage {
  std::string image;
  uint64_t unrecorded_revocations = 0;  // see shardctl::RevokeUnlisted
};

// The controller's image without a rotation in progress, which only the servers of that time could continue.
// `node` gets its new id, and all other nodes are locked out: with their metadata they would be a second cluster.
absl::StatusOr<ControllerImage> RestoredController(absl::string_view image,
                                                   const format::Header& header, RestoredNode node,
                                                   const Revocations& revocations);

}  // namespace ballast::backup
