// SPDX-License-Identifier: Apache-2.0
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/master/redundancy/object_world.h"

namespace ballast::master {
namespace {

class ShardSenderTest : public ObjectWorld {
 protected:
  // Begins to send shard 0, shortens its grace period, and asks for the commands since.
  absl::Status FetchAcrossShortening() {
    ShardConfig config;
    config.version = ConfigVersion(2);
    config.owners.assign(kShards, GroupId(1));
    config.owners[0] = GroupId(2);
    member_.OnConfiguration(config);
    sim_.RunFor(absl::Milliseconds(10));
    v1::FetchShardRequest fetch;
    fetch.set_config_version(2);
    fetch.set_feature_level(log_.state().feature_level_proposed);
    const auto image = leader().sender.FetchShard(fetch);
    if (!image.ok()) return image.status();
    mlog::Command shorten;
    shorten.mutable_shorten_grace();
    EXPECT_THAT(Propose(shorten), Succeeded());
    v1::FetchCommandsRequest request;
    request.set_config_version(2);
    request.set_feature_level(fetch.feature_level());
    request.set_fetch(image->fetch());
    absl::Status status = absl::UnknownError("no response");
    leader().sender.FetchCommands(request,
                                  [&](const auto& response) { status = response.status(); });
    return status;
  }
};

TEST_F(ShardSenderTest, AShortenedGracePeriodIsReplayed) {
  DeleteObject(PutObject(1, kExplicit));
  EXPECT_OK(FetchAcrossShortening());
}

// Which entries it ends depends on the group's time, and the receiver has another one.
TEST_F(ShardSenderTest, AShortenedUndoWindowEndsTheFetch) {
  PutAndKeepDeleted();
  EXPECT_THAT(FetchAcrossShortening(), ::ballast::testing::HasReason(v1::REASON_FETCH_ENDED));
}

}  // namespace
}  // namespace ballast::master
