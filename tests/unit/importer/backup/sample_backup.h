// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "client/backup/backup_file.h"
#include "common/base/status_macros.h"
#include "services/shardctl/core/config_machine.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"

namespace ballast::backup {

inline constexpr char kCluster[] = "6f1c0c52-7b0e-4d0a-9a53-0d2b1f7c8e11";
inline constexpr absl::Time kTaken = absl::FromUnixSeconds(1'750'000'000);

inline format::Header SampleHeader() {
  format::Header header;
  header.set_cluster_id(kCluster);
  header.set_shard_count(1);
  header.set_created_unix_ms(absl::ToUnixMillis(kTaken));
  return header;
}

inline format::Group SampleGroup(uint32_t id, uint64_t index) {
  format::Group group;
  group.set_group_id(id);
  group.set_applied_index(index);
  group.set_term(3);
  group.set_node_id(1);
  group.set_address("a:1");
  group.set_feature_level(1);
  return group;
}

// One shard with "small" (inline), "large" (chunks 1 and 2) and "other" (chunk 3).
inline absl::Status WriteSampleBackup(FileSystem& fs, const std::string& path,
                                      const std::string& omitted_image = "") {
  v1::shardctl_log::Command join;
  v1::shardctl_log::Group& group = *join.mutable_join()->mutable_group();
  group.set_group_id(1);
  group.add_masters()->set_node_id(1);
  group.mutable_masters(0)->set_address("a:1");
  shardctl::ConfigMachine controller(1);
  controller.Apply(RaftIndex(2), join.SerializeAsString());
  master::TestMachine masters;
  masters.Put("small", "value");
  masters.PutChunks("large", {100, 200});
  masters.PutChunks("other", {300});
  const auto fill = [&](BackupWriter& writer) -> absl::Status {
    RETURN_IF_ERROR(writer.AddGroup(SampleGroup(0, 2)));
    RETURN_IF_ERROR(writer.AddPiece("controller", controller.TakeImage("controller")));
    RETURN_IF_ERROR(writer.AddGroup(SampleGroup(1, masters.last_index)));
    for (const std::string& name : masters.machine.ImageNames()) {
      if (name == omitted_image) continue;
      RETURN_IF_ERROR(writer.AddPiece(name, masters.machine.TakeImage(name)));
    }
    return absl::OkStatus();
  };
  return WriteBackupFile(fs, path, SampleHeader(), fill).status();
}

}  // namespace ballast::backup
