// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/master/redundancy/object_world.h"

namespace ballast::master {
namespace {

class SpaceReclaimerTest : public ObjectWorld {
 protected:
  // Places a chunk with `wanted` replicas while server 1 is full.
  void PlaceWithOneFull(uint32_t wanted) {
    v1::Heartbeat heartbeat = server(1).MakeHeartbeat(kShards);
    heartbeat.set_available_bytes(999);
    server(1).Say(heartbeat);
    sim_.RunFor(absl::Milliseconds(10));
    PlacementRequest request;
    request.chunk_count = 1;
    request.chunk_bytes = 1000;
    request.wanted_replicas = wanted;
    request.required_replicas = 1;
    EXPECT_TRUE(leader().PlaceChunks(request).ok());
    sim_.RunFor(absl::Seconds(5));
  }
};

TEST_F(SpaceReclaimerTest, TheGracePeriodEndsOnlyWhenAWriteWouldLoseAReplica) {
  const ChunkHandle kept = FirstChunk(PutObject(1, kExplicit));
  const std::string key = PutObject(1, kExplicit);
  const ChunkHandle deleted = FirstChunk(key);
  DeleteObject(key);
  PlaceWithOneFull(2);
  EXPECT_TRUE(server(1).Holds(deleted));
  PlaceWithOneFull(3);
  EXPECT_FALSE(server(1).Holds(deleted));
  EXPECT_TRUE(server(1).Holds(kept));
  EXPECT_TRUE(leader().space.InProgress());
  sim_.RunFor(absl::Seconds(30));
  EXPECT_FALSE(leader().space.InProgress());
}

TEST_F(SpaceReclaimerTest, WritersDoNotWaitWhenNothingWasDeleted) {
  PutObject(1, kExplicit);
  leader().space.Reclaim();
  EXPECT_FALSE(leader().space.InProgress());
}

}  // namespace
}  // namespace ballast::master
