// SPDX-License-Identifier: Apache-2.0
// A master's command to rebuild a fragment, in virtual time.
#include "gtest/gtest.h"
#include "tests/support/coded_chunk.h"
#include "tests/unit/services/chunkserver/control/heartbeater_fixture.h"

namespace ballast::chunkserver {
namespace {

class RebuildCommandTest : public HeartbeaterFixture {};

TEST_F(RebuildCommandTest, ARebuiltFragmentIsReadBackWithoutAnotherCommand) {
  Serve();
  Configure(OneGroup(1, {"127.0.0.1:7500"}));
  const std::string chunk = RandomBytes(MiB(1) + 333, 1);
  const std::vector<std::string> fragments = ::ballast::testing::FragmentsOf(chunk, {2, 1});
  const ChunkHandle handle(ShardId(1), 1);
  v1::HeartbeatReply reply;
  v1::Command::Replicate& order =
      *(*reply.add_commands() = Delete(11, handle, 5)).mutable_replicate();
  order.set_length_bytes(static_cast<uint32_t>(fragments[0].size()));
  order.set_crc32c(ComputeCrc32c(fragments[0]).value);
  v1::Stripe& stripe = *order.mutable_derivation()->mutable_source();
  ErasureProfile{2, 1}.CopyTo(*order.mutable_derivation());
  ErasureProfile{2, 1}.CopyTo(stripe);
  stripe.set_length_bytes(static_cast<uint32_t>(chunk.size()));
  for (size_t i = 0; i < fragments.size(); ++i) {
    v1::Stripe::Fragment& fragment = *stripe.add_fragments();
    fragment.set_handle(handle.value() + i);
    fragment.set_crc32c(ComputeCrc32c(fragments[i]).value);
    if (i == 0) continue;
    v1::ReplicaLocation& replica = *fragment.add_replicas();
    replica.set_address("127.0.0.1:" + std::to_string(i));
    replica.set_server_id(kServer);
    sources_.scripts[replica.address()].data = fragments[i];
  }
  streams_.last().events.on_reply(reply);
  world_.RunFor(absl::Milliseconds(200));
  ASSERT_EQ(Results().size(), 1u);
  EXPECT_EQ(Results()[0].code(), 0u) << Results()[0].text();
  EXPECT_EQ(store_->Stat(handle).value().state, ReplicaState::kVerified);
}

}  // namespace
}  // namespace ballast::chunkserver
