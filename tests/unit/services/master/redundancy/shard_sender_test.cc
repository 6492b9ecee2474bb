// SPDX-License-Identifier: Apache-2.0
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/types/objects/key.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/redundancy/object_world.h"

namespace ballast::master {
namespace {

class ShardSenderTest : public ObjectWorld {
 protected:
  absl::Status FetchAcrossShortening() {
    mlog::Command shorten;
    shorten.mutable_shorten_grace();
    return FetchAcross({shorten}).status();
  }

  static mlog::Command PutRecord(size_t bytes) {
    std::string key = ".ballast/a";
    while (ShardOfKey(key, kShards) != ShardId(0)) key += 'a';
    mlog::Command command;
    mlog::Command::PutInline& put = *command.mutable_put_inline();
    put.set_key(key);
    put.set_value(std::string(bytes, 'x'));
    put.set_crc32c(ComputeCrc32c(put.value()).value);
    return command;
  }

  // Begins to send shard 0, proposes the commands, and asks for their first page.
  absl::StatusOr<v1::FetchCommandsResponse> FetchAcross(
      const std::vector<mlog::Command>& commands) {
    ShardConfig config;
    config.version = ConfigVersion(2);
    config.owners.assign(kShards, GroupId(1));
    config.owners[0] = GroupId(2);
    member_.OnConfiguration(config);
    sim_.RunFor(absl::Milliseconds(10));
    v1::FetchShardRequest fetch;
    fetch.set_config_version(2);
    fetch.set_feature_level(log_.state().feature_level_proposed);
    absl::StatusOr<v1::FetchShardResponse> image = absl::UnknownError("no response");
    leader().sender.FetchShard(fetch, [&](const auto& response) { image = response; });
    if (!image.ok()) return image.status();
    for (const mlog::Command& command : commands) {
      EXPECT_THAT(command.has_put_inline() ? Apply(command) : Propose(command), Succeeded());
    }
    v1::FetchCommandsRequest request;
    request.set_config_version(2);
    request.set_feature_level(fetch.feature_level());
    request.set_fetch(image->fetch());
    absl::StatusOr<v1::FetchCommandsResponse> page = absl::UnknownError("no response");
    leader().sender.FetchCommands(request, [&](const auto& response) { page = response; });
    return page;
  }
};

TEST_F(ShardSenderTest, AShortenedGracePeriodIsReplayed) {
  DeleteObject(PutObject(1, kExplicit));
  EXPECT_OK(FetchAcrossShortening());
}

TEST_F(ShardSenderTest, APageWithLargeRecordsFitsALogEntry) {
  const auto page = FetchAcross({PutRecord(KiB(100)), PutRecord(kInlineRecordBytesMax)});
  ASSERT_TRUE(page.ok()) << page.status();
  EXPECT_LT(page->ByteSizeLong(), kLogEntryBytesMax);
}

// Which entries it ends depends on the group's time, and the receiver has another one.
TEST_F(ShardSenderTest, AShortenedUndoWindowEndsTheFetch) {
  PutAndKeepDeleted();
  EXPECT_THAT(FetchAcrossShortening(), ::ballast::testing::HasReason(v1::REASON_FETCH_ENDED));
}

}  // namespace
}  // namespace ballast::master
