// SPDX-License-Identifier: Apache-2.0
// Any records as the images of a master group. Each has one byte of length, and an empty one ends an
// image: first the group's, then its shards'. Checksums are added, so that they do not stop the search.
// The remaining records are commands about the chunks of shard 0.
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "common/base/check.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/shard/image_records.h"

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

// Whatever the commands make of a shard must be a valid image again.
void ApplyFuzzedCommands(Shard shard, uint32_t shard_count, absl::string_view bytes) {
  while (!bytes.empty()) {
    const absl::string_view body = bytes.substr(1, static_cast<uint8_t>(bytes[0]));
    bytes.remove_prefix(1 + body.size());
    mlog::Command command;
    if (!command.ParseFromString(std::string(body))) continue;
    if (command.has_form_bundle() || command.has_drain_bundle() || command.has_dissolve_bundle() ||
        command.has_seal_chunks() || command.has_convert_chunk() || command.has_remove_doomed() ||
        command.has_expire_drafts() || command.has_update_locations() ||
        command.has_finish_trim()) {
      shard.Apply(command, 1000);
    }
  }
  CHECK_OK(Shard::Import(shard.id(), shard_count, shard.BeginImage({})->Next(SIZE_MAX)).status());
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
    const std::string name = ImageNameOfShard(shard.id());
    CHECK_EQ(shard.rules().size(), shard.rules().entries().size());
    CHECK(machine.TakeImage(name) == copy.TakeImage(name));
    auto imported = Shard::Import(shard.id(), kShards, machine.TakeImage(name));
    CHECK_OK(imported.status());
    if (shard.serving() && shard.id() == ShardId(0))
      ApplyFuzzedCommands(std::move(imported->shard), kShards, bytes);
  });
}

}  // namespace
}  // namespace ballast::master

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ballast::master::LoadFuzzedImages({reinterpret_cast<const char*>(data), size});
  return 0;
}
