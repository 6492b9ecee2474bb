// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "client/backup/backup_file.h"
#include "protos/shardctl_service.pb.h"
#include "services/master/metadata/shard.h"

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

}  // namespace ballast::backup
