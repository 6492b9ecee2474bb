// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/results.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::master {
namespace {

using Command = v1::master_log::Command;

// Every operation there is, each as large as it can be, so that a new one is thought about here.
TEST(GrowthTest, OnlyNewValuesWritesAndChunksGrow) {
  std::vector<std::string> growing;
  const google::protobuf::OneofDescriptor* operations =
      Command::descriptor()->FindOneofByName("op");
  for (int i = 0; i < operations->field_count(); ++i) {
    Command command;
    command.GetReflection()->MutableMessage(&command, operations->field(i));
    if (command.has_allocate_chunks()) {
      EXPECT_FALSE(Grows(command)) << "a renewal keeps a write alive, and allocates nothing";
      command.mutable_allocate_chunks()->set_chunk_count(1);
    }
    if (command.has_update_metadata()) {
      EXPECT_FALSE(Grows(command)) << "removing entries frees space";
      command.mutable_update_metadata()->add_metadata();
    }
    if (command.has_maintain_events()) {
      EXPECT_FALSE(Grows(command)) << "it moves existing events, and frees discarded queues";
    }
    if (Grows(command)) {
      growing.emplace_back(operations->field(i)->name());
    }
  }
  EXPECT_THAT(growing, ::testing::ElementsAre("put_inline", "begin_write", "allocate_chunks",
                                              "begin_upload", "update_metadata", "reserve_handles",
                                              "reserve_draft", "add_events", "receive_shard"));
  EXPECT_EQ(operations->field_count(), 51) << "a new operation: may it grow the state?";
}

}  // namespace
}  // namespace ballast::master
