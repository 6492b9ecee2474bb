// SPDX-License-Identifier: Apache-2.0
// Any records as the images of a master group. Each has one byte of length, and an empty one ends an
// image: first the group's, then its shards'. Checksums are added, so that they do not stop the search.
#include <cstddef>
#include <cstdint>
#include <string>

#include "common/base/check.h"
#include "services/master/metadata/image_records.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {
namespace {

std::string TakeFuzzedImage(absl::string_view& bytes) {
  ImageWriter writer;
  while (!bytes.empty()) {
    const absl::string_view body = bytes.substr(1, static_cast<uint8_t>(bytes[0]));
    bytes.remove_prefix(1 + body.size());
    if (body.empty()) break;
    mlog::ImageRecord record;
    if (record.ParseFromString(std::string(body))) writer.Append(record);
  }
  return writer.Finish();
}

// What was accepted must survive a backup, and each shard a migration.
void LoadFuzzedImages(absl::string_view bytes) {
  constexpr uint32_t kShards = 2;
  MasterMachine machine(GroupId(1), kShards);
  for (const char* name : {"group", "shard-00000", "shard-00001"}) {
    machine.RestoreImage(name, TakeFuzzedImage(bytes)).IgnoreError();
  }
  MasterMachine copy(GroupId(1), kShards);
  for (const auto& [name, pieces] : machine.BeginAllImages()) {
    CHECK_OK(copy.RestoreImage(name, pieces->Next(SIZE_MAX)));
  }
  machine.ForEachShard([&](const Shard& shard) {
    const std::string name = ShardImageName(shard.id());
    CHECK_EQ(shard.rules().size(), shard.rules().entries().size());
    CHECK(machine.TakeImage(name) == copy.TakeImage(name));
    CHECK_OK(Shard::Import(shard.id(), kShards, machine.TakeImage(name)).status());
  });
}

}  // namespace
}  // namespace ballast::master

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ballast::master::LoadFuzzedImages({reinterpret_cast<const char*>(data), size});
  return 0;
}
