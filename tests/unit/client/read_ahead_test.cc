// SPDX-License-Identifier: Apache-2.0

#include "client/object/chunk_pages.h"
#include "tests/unit/client/stripe_fixture.h"

namespace ballast::client {
namespace {

class ReadAheadTest : public StripeClientTest {
 protected:
  using Reads = std::vector<std::string>;

  // As "s1 0+304", in KiB. A fragment has 304.
  static Reads Take(ReadAhead& ahead, uint64_t position) {
    ahead.MoveTo(position);
    Reads reads;
    for (const auto& [server_id, range] : ahead.Take()) {
      reads.push_back(absl::StrCat(server_id, " ", range.offset_bytes / KiB(1), "+",
                                   range.length_bytes / KiB(1)));
    }
    return reads;
  }
  Reads TakeRange(uint64_t begin, uint64_t end) {
    const ChunkPages pages(metadata_, master_.Find("k").value(), {});
    ReadAhead ahead(pages, end);
    return Take(ahead, begin);
  }
};

TEST_F(ReadAheadTest, NamesTheDataFragmentsOfTheRangeAndNoParity) {
  ASSERT_OK(Put("k", RandomBytes(kCodedChunk)));
  EXPECT_EQ(TakeRange(0, kCodedChunk), Reads({"s1 0+304", "s2 0+304", "s3 0+304", "s4 0+304"}));
  EXPECT_EQ(TakeRange(KiB(600), KiB(610)), Reads({"s2 296+8", "s3 0+2"}));
}

TEST_F(ReadAheadTest, NamesTheInputsOfAMissingFragment) {
  ASSERT_OK(Put("k", RandomBytes(kCodedChunk)));
  master_.ChangeChunks("k", [](v1::ChunkInfo& chunk) {
    chunk.mutable_stripe()->mutable_fragments(1)->clear_replicas();
  });
  EXPECT_EQ(TakeRange(KiB(310), KiB(320)), Reads({"s1 6+10", "s3 6+10", "s4 6+10", "s5 6+10"}));
}

TEST_F(ReadAheadTest, StaysWithinItsWindowAndNamesNothingTwice) {
  const uint64_t bytes = 15 * kCodedChunk;
  ASSERT_OK(Put("k", RandomBytes(bytes)));
  const ChunkPages pages(metadata_, master_.Find("k").value(), {});
  ReadAhead ahead(pages, bytes);
  EXPECT_EQ(Take(ahead, 0).size(), CeilDiv(ReadAhead::kWindowBytes, KiB(304)));
  EXPECT_EQ(Take(ahead, 0), Reads());
  EXPECT_EQ(Take(ahead, KiB(8)), Reads({"s2 272+8"}));
}

}  // namespace
}  // namespace ballast::client
