// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "tests/unit/master/leader/healing_fixture.h"
#include "tests/unit/master/metadata/stripe_commands.h"

namespace ballast::master {

// A leader whose protection is the fixed profile 4+2, and objects of one such stripe in shard 0.
class StripeWorld : public HealingTest {
 protected:
  explicit StripeWorld(RepairLimits limits) : HealingTest(limits) {
    v1::Protection& protection = *settings_.add_protections();
    protection.set_mode(v1::ERASURE_MODE_FIXED);
    ErasureProfile{4, 2}.CopyTo(protection);
  }

  // Fragment i is on server i + 1. Returns the sequence of the first.
  uint64_t StoreStripe() {
    const std::string key = KeyIn(0, kShards, 1000 * ++objects_);
    mlog::Command begin, seal, commit;
    begin.mutable_begin_write()->set_key(key);
    begin.mutable_begin_write()->set_wanted_replicas(3);
    begin.mutable_begin_write()->set_required_replicas(2);
    begin.mutable_begin_write()->set_chunk_count(1);
    begin.mutable_begin_write()->set_fragment_count(6);
    begin.mutable_begin_write()->set_expiry_ms(TestMachine::kExpiryMs);
    const mlog::Result begun = Apply(begin);
    const TestMachine::Chunk chunk = SampleAt(begun.allocated().first_sequence());
    const uint64_t first = begun.fragments().first_sequence();
    seal.mutable_seal_chunks()->set_draft_id(begun.draft_id());
    mlog::SealedChunk& sealed = *seal.mutable_seal_chunks()->add_chunks();
    sealed = TestMachine::ToSealed(chunk, {});
    *sealed.mutable_stripe() = stripe_;
    sealed.mutable_stripe()->mutable_layout()->set_first_fragment(first);
    EXPECT_THAT(Apply(seal), Succeeded());
    for (uint32_t i = 0; i < 6; ++i) {
      const ChunkHandle handle = TestMachine::Handle(first + i);
      const ChunkRecord& record = *machine_.FindChunk(handle);
      server(i + 1).Put(handle, {record.length_bytes(), record.crc32c().value, false});
    }
    commit.mutable_commit()->set_key(key);
    commit.mutable_commit()->set_draft_id(begun.draft_id());
    commit.mutable_commit()->set_chunk_count(1);
    commit.mutable_commit()->set_size_bytes(chunk.length);
    commit.mutable_commit()->set_crc32c(chunk.crc);
    EXPECT_THAT(Apply(commit), Succeeded());
    return first;
  }

 private:
  const mlog::SealedStripe stripe_ = SampleStripe(0, {4, 2});
  int objects_ = 0;
};

}  // namespace ballast::master
