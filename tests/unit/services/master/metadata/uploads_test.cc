// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <string>
#include <vector>

#include "common/types/limits.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"

// Objects that are written part by part.

namespace ballast::master {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Chunk = TestMachine::Chunk;

constexpr uint64_t kKeepMs = 24 * TestMachine::kExpiryMs;

class UploadsTest : public ::testing::Test {
 protected:
  uint64_t BeginUpload(const std::string& key = "k") {
    mlog::Command command = m_.Next();
    auto& op = *command.mutable_begin_upload();
    op.set_key(key);
    op.set_wanted_replicas(3);
    op.set_required_replicas(2);
    op.set_expiry_ms(kKeepMs);
    op.add_metadata()->set_name("type");
    op.mutable_metadata(0)->set_value("film");
    const mlog::Result result = m_.Apply(command);
    EXPECT_THAT(result, Succeeded());
    return result.draft_id();
  }
  mlog::Result BeginPart(uint64_t upload, uint32_t number, uint32_t chunk_count,
                         const std::string& key = "k") {
    mlog::Command command = m_.Next();
    auto& op = *command.mutable_begin_write();
    op.set_key(key);
    op.set_wanted_replicas(1);
    op.set_required_replicas(1);
    op.set_chunk_count(chunk_count);
    op.set_expiry_ms(TestMachine::kExpiryMs);
    op.set_upload_id(upload);
    op.set_part_number(number);
    return m_.Apply(command);
  }
  mlog::Result Finish(uint64_t part, const std::vector<Chunk>& chunks) {
    const mlog::Command facts = m_.CommitCommand("", part, chunks);
    mlog::Command command = m_.Next();
    auto& op = *command.mutable_finish_part();
    op.set_draft_id(part);
    op.set_size_bytes(facts.commit().size_bytes());
    op.set_crc32c(facts.commit().crc32c());
    op.set_chunk_count(chunks.size());
    op.add_metadata()->set_name("etag");
    return m_.Apply(command);
  }
  // A finished part with chunks of these lengths, and one handle that is never used.
  uint64_t PutPart(uint64_t upload, uint32_t number, const std::vector<uint32_t>& lengths) {
    const mlog::Result begun = BeginPart(upload, number, static_cast<uint32_t>(lengths.size()) + 1);
    EXPECT_THAT(begun, Succeeded());
    std::vector<Chunk> chunks;
    for (size_t i = 0; i < lengths.size(); ++i) {
      const uint64_t sequence = begun.allocated().first_sequence() + i;
      chunks.push_back({sequence, i, lengths[i], static_cast<uint32_t>(sequence * 31)});
    }
    EXPECT_THAT(m_.Seal(begun.draft_id(), chunks), Succeeded());
    EXPECT_THAT(Finish(begun.draft_id(), chunks), Succeeded());
    return begun.draft_id();
  }
  mlog::Command CommitCommand(uint64_t upload, const std::vector<uint64_t>& parts) {
    mlog::Command command = m_.Next();
    auto& op = *command.mutable_commit();
    op.set_key("k");
    op.set_draft_id(upload);
    op.mutable_part_ids()->Assign(parts.begin(), parts.end());
    op.add_metadata()->set_name("etag");
    return command;
  }
  std::vector<uint64_t> FinishedParts(uint64_t upload) {
    std::vector<uint64_t> ids;
    m_.shard().drafts().ForEachPart(DraftId(upload), 0, [&ids](const Draft& part) {
      if (part.finished()) ids.push_back(part.id.value());
      return true;
    });
    return ids;
  }
  bool IsGarbage(uint64_t sequence) { return m_.IsProvableGarbage(m_.Handle(sequence)); }

  TestMachine m_;
};

TEST_F(UploadsTest, PartsBecomeAnObjectInTheOrderNamedAndAllElseBecomesGarbage) {
  const uint64_t upload = BeginUpload();
  const uint64_t second = PutPart(upload, 2, {100, 7});  // handles 1, 2; 3 is not used
  const uint64_t first = PutPart(upload, 1, {50});       // 4
  PutPart(upload, 3, {9});                               // 6
  BeginPart(upload, 4, 1);                               // 8
  for (uint64_t sequence : {3, 5, 7}) EXPECT_TRUE(IsGarbage(sequence)) << sequence;
  for (uint64_t sequence : {1, 2, 4, 6, 8}) EXPECT_FALSE(IsGarbage(sequence)) << sequence;

  const mlog::Command commit = CommitCommand(upload, {first, second});
  const mlog::Result result = m_.Apply(commit);
  ASSERT_THAT(result, Succeeded());
  EXPECT_EQ(m_.Apply(commit).SerializeAsString(), result.SerializeAsString()) << "a retry";
  ASSERT_OK_AND_ASSIGN(const ObjectRecord* object, m_.machine.FindObject("k"));
  EXPECT_EQ(object->size_bytes(), 157u);
  EXPECT_EQ(result.size_bytes(), 157u);
  EXPECT_EQ(object->wanted_replicas(), 3u);
  EXPECT_EQ(object->metadata(), (MetadataList{{"type", "film"}, {"etag", ""}}));
  Crc32c crc;
  for (const auto& [sequence, length] : {std::pair(4, 50), std::pair(1, 100), std::pair(2, 7)}) {
    crc = ConcatCrc32c(crc, Crc32c{static_cast<uint32_t>(sequence * 31)}, length);
  }
  EXPECT_EQ(object->crc32c(), crc);
  std::vector<uint64_t> sequences;
  const auto views = m_.machine.FindChunks("k", object->generation(), {}, 9);
  for (const auto& view : *views) {
    sequences.push_back(view.handle.sequence());
  }
  EXPECT_THAT(sequences, ElementsAre(4, 1, 2));
  EXPECT_EQ(m_.shard().drafts().size(), 0u);
  EXPECT_TRUE(IsGarbage(6));
  EXPECT_TRUE(IsGarbage(8));
  EXPECT_EQ(m_.shard().chunks().size(), 3u);
}

TEST_F(UploadsTest, AFinishedPartReplacesTheEarlierOneOfItsNumber) {
  const uint64_t upload = BeginUpload();
  const uint64_t old = PutPart(upload, 1, {10});
  const uint64_t other = PutPart(upload, 2, {10});
  const uint64_t fresh = PutPart(upload, 1, {11});
  EXPECT_TRUE(IsGarbage(1));
  EXPECT_THAT(FinishedParts(upload), ElementsAre(fresh, other));
  EXPECT_THAT(m_.Apply(CommitCommand(upload, {old, other})),
              RefusedFor(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(m_.Apply(CommitCommand(upload, {fresh, other})), Succeeded());
}

TEST_F(UploadsTest, AnAbortEndsAllPartsWhetherFinishedOrNot) {
  const uint64_t upload = BeginUpload();
  const uint64_t stays = BeginUpload("k");
  PutPart(upload, 1, {10});
  const uint64_t writing = BeginPart(upload, 2, 1).draft_id();
  PutPart(stays, 1, {10});
  mlog::Command abort = m_.Next();
  abort.mutable_abort_write()->set_draft_id(upload);
  ASSERT_THAT(m_.Apply(abort), Succeeded());
  EXPECT_EQ(m_.shard().drafts().size(), 2u);
  EXPECT_EQ(m_.shard().chunks().size(), 1u);
  EXPECT_THAT(m_.Allocate(writing, 1), RefusedFor(v1::REASON_DRAFT_ENDED));
  EXPECT_THAT(BeginPart(upload, 1, 1), RefusedFor(v1::REASON_DRAFT_ENDED));
}

TEST_F(UploadsTest, PartsStayAsLongAsTheUploadWhichEachOneRenews) {
  const uint64_t upload = BeginUpload();
  const uint64_t part = PutPart(upload, 1, {10});
  const uint64_t left = BeginPart(upload, 2, 1).draft_id();
  mlog::Command expire;
  for (uint64_t id : {upload, part, left}) expire.mutable_expire_drafts()->add_draft_ids(id);
  m_.now_ms += kKeepMs - 1;
  EXPECT_THAT(m_.shard().drafts().Due(m_.now_ms, 9), ElementsAre(DraftId(left)));
  m_.Apply(expire);
  EXPECT_EQ(m_.shard().drafts().size(), 2u);
  PutPart(upload, 3, {10});
  m_.now_ms += kKeepMs - 1;
  EXPECT_THAT(m_.shard().drafts().Due(m_.now_ms, 9), IsEmpty());
  ++m_.now_ms;
  m_.Apply(expire);
  EXPECT_EQ(m_.shard().drafts().size(), 0u);
  EXPECT_EQ(m_.shard().chunks().size(), 0u);
}

TEST_F(UploadsTest, WhatDoesNotFitChangesNothing) {
  const uint64_t upload = BeginUpload();
  const uint64_t part = PutPart(upload, 1, {10});
  const uint64_t writing = BeginPart(upload, 2, 1).draft_id();
  const uint64_t elsewhere = PutPart(BeginUpload(), 1, {10});
  const uint64_t plain = m_.Begin("k", 1).draft_id();
  const auto invalid = RefusedFor(v1::REASON_INVALID_ARGUMENT);
  const auto ended = RefusedFor(v1::REASON_DRAFT_ENDED);
  EXPECT_THAT(BeginPart(upload, 0, 1), invalid);
  EXPECT_THAT(BeginPart(upload, kUploadPartsMax + 1, 1), invalid);
  EXPECT_THAT(BeginPart(upload, 1, 1, "other"), ended);
  EXPECT_THAT(BeginPart(part, 1, 1), ended);
  EXPECT_THAT(BeginPart(plain, 1, 1), ended);
  EXPECT_THAT(m_.Allocate(upload, 1), ended);
  EXPECT_THAT(m_.Allocate(part, 1), ended);
  EXPECT_THAT(Finish(part, {}), ended);
  EXPECT_THAT(Finish(plain, {}), invalid);
  EXPECT_THAT(Finish(writing, {{1, 0, 10, 5}}), invalid) << "nothing is sealed";
  EXPECT_THAT(m_.Apply(CommitCommand(part, {})), invalid);
  EXPECT_THAT(m_.Apply(CommitCommand(upload, {part, part})), invalid);
  EXPECT_THAT(m_.Apply(CommitCommand(upload, {part, writing})), invalid);
  EXPECT_THAT(m_.Apply(CommitCommand(upload, {elsewhere})), invalid);
  mlog::Command commit = CommitCommand(upload, {part});
  commit.mutable_commit()->set_if_generation_match(7);
  EXPECT_THAT(m_.Apply(commit), RefusedFor(v1::REASON_GENERATION_MISMATCH));
  EXPECT_EQ(m_.shard().drafts().size(), 6u);
  EXPECT_THAT(m_.Apply(CommitCommand(upload, {part})), Succeeded());
}

TEST_F(UploadsTest, TheCountersFollowPartsImagesAndCommits) {
  const auto counters = [](const DraftTable& drafts) {
    return std::vector<uint64_t>{drafts.upload_count(), drafts.prefix_bytes(),
                                 drafts.UploadsOf("").uploads, drafts.UploadsOf("").part_bytes};
  };
  BeginUpload("other/k");
  const uint64_t upload = BeginUpload();
  PutPart(upload, 1, {10});
  const uint64_t part = PutPart(upload, 1, {100, 7});
  const mlog::Result open = BeginPart(upload, 2, 1);
  ASSERT_THAT(m_.Seal(open.draft_id(), {{open.allocated().first_sequence(), 0, 50, 7}}),
              Succeeded());
  EXPECT_THAT(counters(m_.shard().drafts()), ElementsAre(2, 157, 1, 107));
  TestMachine copy;
  ASSERT_OK(copy.machine.RestoreImage("shard-00000", m_.machine.TakeImage("shard-00000")));
  EXPECT_THAT(counters(copy.shard().drafts()), ElementsAre(2, 157, 1, 107));
  ASSERT_THAT(m_.Apply(CommitCommand(upload, {part})), Succeeded());
  EXPECT_THAT(counters(m_.shard().drafts()), ElementsAre(1, 0, 0, 0));
}

TEST_F(UploadsTest, AnImageCarriesUploadsWhole) {
  const uint64_t upload = BeginUpload();
  const uint64_t part = PutPart(upload, 1, {10, 3, 20});
  BeginPart(upload, 2, 2);
  PutPart(upload, 7, {});
  const std::string image = m_.machine.TakeImage("shard-00000");
  TestMachine copy;
  ASSERT_OK(copy.machine.RestoreImage("shard-00000", image));
  EXPECT_EQ(copy.machine.TakeImage("shard-00000"), image);
  mlog::Command commit = CommitCommand(upload, {part});
  copy.last_index = m_.last_index;
  copy.now_ms = m_.now_ms;
  EXPECT_EQ(copy.Apply(commit).SerializeAsString(), m_.Apply(commit).SerializeAsString());
  EXPECT_EQ(copy.machine.TakeImage("shard-00000"), m_.machine.TakeImage("shard-00000"));
  EXPECT_EQ(copy.shard().chunks().size(), 3u);
}

TEST_F(UploadsTest, TenThousandPartsBecomeAnObjectInOneEntry) {
  const uint64_t upload = BeginUpload();
  std::vector<uint64_t> parts;
  for (uint32_t number = 1; number <= kUploadPartsMax; ++number) {
    parts.push_back(PutPart(upload, number, {number}));
  }
  const mlog::Command commit = CommitCommand(upload, parts);
  EXPECT_LT(commit.ByteSizeLong(), kLogEntryBytesMax / 4);
  ASSERT_THAT(m_.Apply(commit), Succeeded());
  EXPECT_EQ((*m_.machine.FindObject("k"))->size_bytes(),
            uint64_t{kUploadPartsMax} * (kUploadPartsMax + 1) / 2);
  EXPECT_EQ(m_.shard().drafts().size(), 0u);
}

}  // namespace
}  // namespace ballast::master
