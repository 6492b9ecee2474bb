// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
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
  bool secured = false;
  std::set<std::string> principals;  // their ids
  std::vector<std::string> nodes;    // the names of the active ones
};

// Reads the whole file, loads each image as its server would, and checks that every shard is served
// by exactly its owner. `visit` sees each shard once. Holds one shard in memory at a time.
// Errors: as BackupReader.
absl::StatusOr<BackupContents> VerifyBackup(File& file,
                                            absl::FunctionRef<void(const master::Shard&)> visit);

}  // namespace ballast::backup
