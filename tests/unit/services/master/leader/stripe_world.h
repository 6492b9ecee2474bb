// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "tests/unit/services/master/leader/healing_fixture.h"
#include "tests/unit/services/master/metadata/stripe_commands.h"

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
    const mlog::Result begun = BeginObject(6);
    const uint64_t first = begun.fragments().first_sequence();
    mlog::SealedChunk sealed =
        TestMachine::ToSealed(SampleAt(begun.allocated().first_sequence()), {});
    *sealed.mutable_stripe() = stripe_;
    sealed.mutable_stripe()->mutable_layout()->set_first_fragment(first);
    SealObject(begun, sealed);
    for (uint32_t i = 0; i < 6; ++i) {
      const ChunkHandle handle = TestMachine::Handle(first + i);
      const ChunkRecord record = *StoredChunk(machine_, handle);
      server(i + 1).Put(handle, {record.length_bytes(), record.crc32c().value, false});
    }
    CommitObject(begun);
    return first;
  }
  // The same content with replicas on the servers 1 to 3.
  ChunkHandle StoreReplicated() {
    const mlog::Result begun = BeginObject(0);
    const TestMachine::Chunk chunk = SampleAt(begun.allocated().first_sequence());
    const ChunkHandle handle = TestMachine::Handle(chunk.sequence);
    SealObject(begun, TestMachine::ToSealed(chunk));
    for (const uint32_t index : {1, 2, 3})
      server(index).Put(handle, {chunk.length, chunk.crc, false});
    CommitObject(begun);
    return handle;
  }
  // Of the object that was stored last.
  std::string LastKey() const { return key_.empty() ? KeyIn(0, kShards, 1000 * objects_) : key_; }
  ReplicaFacts FactsOfFragment(uint32_t index) const {
    return {static_cast<uint32_t>(StripeGeometry{{4, 2}, kSampleBytes}.FragmentBytes(index)),
            stripe_.crc32c(static_cast<int>(index)), false};
  }

  std::string key_;  // of the objects to be stored; empty: a new one for each

 private:
  mlog::Result BeginObject(uint32_t fragment_count) {
    ++objects_;
    mlog::Command begin;
    begin.mutable_begin_write()->set_key(LastKey());
    begin.mutable_begin_write()->set_wanted_replicas(3);
    begin.mutable_begin_write()->set_replica_source(mlog::REPLICA_SOURCE_DEFAULT);
    begin.mutable_begin_write()->set_required_replicas(2);
    begin.mutable_begin_write()->set_chunk_count(1);
    begin.mutable_begin_write()->set_fragment_count(fragment_count);
    begin.mutable_begin_write()->set_expiry_ms(TestMachine::kExpiryMs);
    return Apply(begin);
  }
  void SealObject(const mlog::Result& begun, const mlog::SealedChunk& sealed) {
    mlog::Command seal;
    seal.mutable_seal_chunks()->set_draft_id(begun.draft_id());
    *seal.mutable_seal_chunks()->add_chunks() = sealed;
    EXPECT_THAT(Apply(seal), Succeeded());
  }
  void CommitObject(const mlog::Result& begun) {
    mlog::Command commit;
    commit.mutable_commit()->set_key(LastKey());
    commit.mutable_commit()->set_draft_id(begun.draft_id());
    commit.mutable_commit()->set_chunk_count(1);
    commit.mutable_commit()->set_size_bytes(kSampleBytes);
    commit.mutable_commit()->set_crc32c(SampleAt(0).crc);
    EXPECT_THAT(Apply(commit), Succeeded());
  }

  const mlog::SealedStripe stripe_ = SampleStripe(0, {4, 2});
  int objects_ = 0;
};

}  // namespace ballast::master
