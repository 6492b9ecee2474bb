// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "services/chunkserver/control/heartbeater.h"
#include "services/chunkserver/store/recovery.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/sim_scheduler.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/chunkserver/control/fake_sources.h"
#include "tests/unit/services/chunkserver/control/fake_streams.h"
#include "tests/unit/services/chunkserver/store/store_fixture.h"

namespace ballast::chunkserver {

inline ShardConfig OneGroup(uint64_t version, std::vector<std::string> masters, size_t shards = 4) {
  ShardConfig config;
  config.version = ConfigVersion(version);
  config.owners.assign(shards, GroupId(1));
  GroupMembers group{.group = GroupId(1), .masters = {}};
  for (size_t i = 0; i < masters.size(); ++i) {
    group.masters.push_back(
        MasterEndpoint{.node = NodeId(static_cast<uint32_t>(i + 1)), .address = masters[i]});
  }
  config.groups.push_back(group);
  return config;
}

inline void Answer(FakeStreams::Stream& stream, const v1::Heartbeat& heartbeat) {
  v1::HeartbeatReply reply;
  reply.set_sequence(heartbeat.sequence());
  stream.events.on_reply(reply);
}

// A heartbeater with a store in memory and masters that the test plays, in virtual time.
class HeartbeaterFixture : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_OK(FormatFolder(fs_, kFolder, kCluster, kServer));
    ASSERT_OK_AND_ASSIGN(identity_, ServerIdentity::Open(fs_, kFolder));
    ChunkStoreOptions options = StoreOptions(GiB(1));
    options.packing.chunk_bytes_max = pack_bytes_;
    options.on_news = [this] { gate_->Post([this] { heartbeater_->OnNews(); }); };
    store_ = std::make_unique<ChunkStore>(fs_, options);
    executor_ = world_.MakeExecutor();
    gate_ = std::make_shared<PostGate>(*executor_);
    disk_ = world_.MakeExecutor(absl::Milliseconds(3));
    const PostBlocking post_blocking = [this](Task task) {
      if (disk_hangs_) {
        hanging_.push_back(std::move(task));
      } else {
        disk_->Post(std::move(task));
      }
    };
    copier_ = std::make_unique<ChunkCopier>(*store_, post_blocking, sources_, *executor_, world_,
                                            ChunkCopierOptions());
    traffic_ = std::make_unique<TrafficControl>(*executor_, world_);
    Heartbeater::Callbacks callbacks;
    callbacks.on_settings = [this](const v1::Settings& settings) {
      traffic_->SetLimits(settings);
      scrub_days_ = settings.scrub_days();
    };
    callbacks.register_server = [this] {
      ++registrations_;
      world_.At(absl::Milliseconds(5),
                [this] { gate_->Post([this] { heartbeater_->OnRegistered(); }); });
    };
    callbacks.on_fatal = [this](const absl::Status& status) { fatal_.push_back(status); };
    heartbeater_ = std::make_unique<Heartbeater>(
        HeartbeaterOptions{.zone = "z", .address = "127.0.0.1:7600", .incarnation = 7}, *executor_,
        world_, gate_, *store_, *identity_, FenceTable(), post_blocking, *copier_, *traffic_,
        streams_, std::move(callbacks));
    executor_->Post([this] { heartbeater_->Start(); });
    streams_.on_heartbeat = Answer;
  }
  void TearDown() override {
    copier_->Cancel();
    gate_->Close();
    streams_.on_heartbeat = Answer;  // a test's own may refer to what is gone
    executor_->Post([this] { heartbeater_->SayStopping(); });
    world_.RunFor(absl::Seconds(1));
    executor_.reset();
    heartbeater_.reset();
  }
  void Serve() { ASSERT_OK(RecoverChunks(*store_, nullptr).status()); }
  void Configure(const ShardConfig& config) {
    executor_->Post([this, config] { heartbeater_->OnConfiguration(config); });
    world_.RunFor(absl::Milliseconds(50));
  }
  v1::Command Delete(uint64_t id, ChunkHandle handle, uint64_t term) {
    v1::Command command;
    command.set_command_id(id);
    command.set_handle(handle.value());
    command.mutable_fence()->set_config_version(1);
    command.mutable_fence()->set_term(term);
    command.mutable_delete_replica()->set_cause(v1::Command::Delete::CAUSE_GARBAGE);
    return command;
  }
  std::vector<v1::CommandResult> Results() {
    std::vector<v1::CommandResult> out;
    for (const auto& stream : streams_.all) {
      for (const v1::Heartbeat& heartbeat : stream->received) {
        out.insert(out.end(), heartbeat.results().begin(), heartbeat.results().end());
      }
    }
    return out;
  }

  ballast::testing::SimScheduler world_{1};
  ballast::testing::MemFileSystem fs_;
  std::unique_ptr<ServerIdentity> identity_;
  std::shared_ptr<PostGate> gate_;
  std::unique_ptr<ChunkStore> store_;
  std::unique_ptr<Executor> disk_;
  std::unique_ptr<Executor> executor_;
  FakeStreams streams_;
  FakeSources sources_{world_};
  std::unique_ptr<ChunkCopier> copier_;
  std::unique_ptr<TrafficControl> traffic_;
  std::unique_ptr<Heartbeater> heartbeater_;
  bool disk_hangs_ = false;  // then its tasks stay here:
  std::vector<Task> hanging_;
  int registrations_ = 0;
  uint64_t pack_bytes_ = 0;  // before SetUp
  uint32_t scrub_days_ = 0;
  std::vector<absl::Status> fatal_;
};

}  // namespace ballast::chunkserver
