// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "gtest/gtest.h"
#include "services/master/metadata/history/as_of_reads.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"

namespace ballast::master {

// One shard with the bucket "b". Every test ends with a round trip through its image.
class VersionFixture : public ::testing::Test, public TestMachine {
 protected:
  void TearDown() override { Reload(); }

  void Reload() {
    const std::string image = machine.TakeImage("shard-00000");
    ASSERT_OK(machine.RestoreImage("shard-00000", image));
    EXPECT_TRUE(machine.TakeImage("shard-00000") == image);
  }

  mlog::Command RulesCommand(mlog::Versioning versioning, bool lock = false) {
    mlog::Command command;
    mlog::BucketRules& rules = *command.mutable_set_bucket_rules();
    rules.set_bucket("b");
    rules.set_revision(++revision);
    rules.set_versioning(versioning);
    rules.set_object_lock(lock);
    return command;
  }
  void Enable(bool lock = false) {
    ASSERT_THAT(Apply(RulesCommand(mlog::VERSIONING_ENABLED, lock)), Succeeded());
  }
  void Suspend() { ASSERT_THAT(Apply(RulesCommand(mlog::VERSIONING_SUSPENDED)), Succeeded()); }

  mlog::Command StoreCommand(absl::string_view value, absl::string_view key = "b/k") {
    mlog::Command command = PutCommand(key, value);
    command.mutable_put_inline()->set_modified_unix_ms(++wall_ms);
    return command;
  }
  uint64_t Store(absl::string_view value, absl::string_view key = "b/k") {
    const mlog::Result result = Apply(StoreCommand(value, key));
    EXPECT_THAT(result, Succeeded());
    return result.version_id();
  }
  mlog::Command RemoveCommand(std::optional<uint64_t> id, absl::string_view key = "b/k") {
    mlog::Command command = Next();
    command.mutable_delete_object()->set_key(std::string(key));
    command.mutable_delete_object()->set_mark_missing(true);
    command.set_wall_unix_ms(++wall_ms);
    if (id.has_value()) command.mutable_version()->set_version_id(*id);
    return command;
  }
  mlog::Result Remove(std::optional<uint64_t> id = {}, absl::string_view key = "b/k") {
    return Apply(RemoveCommand(id, key));
  }

  // The value or "x" for a marker, then "0" for a null entry and "*" for the newest; a prefix as it is.
  static std::string Describe(const ListEntry& entry) {
    const ObjectRecord* const record = entry.object;
    if (record == nullptr) return std::string(entry.key);
    return absl::StrCat(record->is_delete_marker() ? "x"
                        : record->is_inline()      ? record->inline_data()
                                                   : "chunks",
                        record->version_id() == 0 ? "0" : "",
                        record->noncurrent_unix_ms() == 0 ? "*" : "");
  }
  std::string History(const v1::ListVersionsRequest& request = {}) {
    std::string text;
    for (const ListEntry& entry : ListVersions(machine, request, 1000).entries) {
      absl::StrAppend(&text, text.empty() ? "" : " ", Describe(entry));
    }
    return text;
  }

  uint64_t revision = 0;
  uint64_t wall_ms = 1'000'000;
};

}  // namespace ballast::master
