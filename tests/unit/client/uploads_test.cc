// SPDX-License-Identifier: Apache-2.0
#include "client/object/uploads.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/types/error.h"
#include "tests/unit/client/client_fixture.h"

namespace ballast::client {
namespace {

class UploadsTest : public ClientTest {
 protected:
  // From a pipe, so that the part's bytes are read once; its metadata are known only then.
  absl::StatusOr<v1::PartInfo> PutPart(uint64_t upload, uint32_t number, const std::string& bytes) {
    size_t at = 0;
    const auto source = MakeCallbackSource([&](char* out, size_t n) -> absl::StatusOr<size_t> {
      const size_t some = std::min(n, bytes.size() - at);
      std::copy_n(bytes.data() + at, some, out);
      at += some;
      return some;
    });
    PutOptions put;
    put.metadata_at_end = [&] { return MetadataPairs{{"read", std::to_string(at)}}; };
    return uploads_.PutPart("k", upload, number, *source, put);
  }

  Uploads uploads_{metadata_, chunks_, health_, options_};
};

TEST_F(UploadsTest, PartsOfAnyLengthBecomeAnObjectThatIsReadFromAnyByte) {
  const std::string bytes = RandomBytes(KiB(900) + 7);
  const std::vector<size_t> cuts = {0, KiB(300) + 1, KiB(300) + 2, KiB(300) + 2, bytes.size()};
  UploadOptions options;
  options.metadata = {{"type", "film"}};
  ASSERT_OK_AND_ASSIGN(const uint64_t upload, uploads_.Begin("k", options));
  std::vector<uint64_t> ids(4);
  for (const uint32_t number : {3, 1, 4, 2}) {
    const std::string part = bytes.substr(cuts[number - 1], cuts[number] - cuts[number - 1]);
    ASSERT_OK(PutPart(upload, number, "an earlier try"));
    ASSERT_OK_AND_ASSIGN(const v1::PartInfo info, PutPart(upload, number, part));
    EXPECT_EQ(info.size_bytes(), part.size());
    EXPECT_EQ(info.crc32c(), ComputeCrc32c(part).value);
    ids[number - 1] = info.part_id();
  }
  ASSERT_OK_AND_ASSIGN(const auto listed, uploads_.ListParts("k", upload, 0, 1000));
  ASSERT_EQ(listed.parts_size(), 4);
  for (int i = 0; i < 4; ++i) {
    EXPECT_EQ(listed.parts(i).part_id(), ids[i]);
    EXPECT_EQ(listed.parts(i).metadata(0).value(), std::to_string(cuts[i + 1] - cuts[i]));
  }
  PutOptions put;
  put.metadata = {{"etag", "x"}};
  ASSERT_OK_AND_ASSIGN(const auto done, uploads_.Complete("k", upload, ids, put));
  EXPECT_EQ(done.size_bytes(), bytes.size());
  EXPECT_EQ(done.crc32c(), ComputeCrc32c(bytes).value);
  EXPECT_EQ(master_.Find("k")->object().metadata_size(), 2);
  EXPECT_EQ(master_.open_drafts(), 0u);
  EXPECT_TRUE(*Get("k") == bytes);
  for (const size_t cut : cuts) {
    GetOptions get;
    get.offset_bytes = cut - std::min<size_t>(cut, 2);
    get.length_bytes = KiB(200);
    EXPECT_TRUE(*Get("k", get) == bytes.substr(get.offset_bytes, KiB(200))) << cut;
  }
}

TEST_F(UploadsTest, LostAnswersAreRetriedAndAppliedOnce) {
  ASSERT_OK_AND_ASSIGN(const uint64_t upload, uploads_.Begin("k", {}));
  master_.Inject("FinishPart", {absl::UnavailableError("connection lost"), true}, 2);
  master_.Inject("CommitObject", {absl::UnavailableError("connection lost"), true}, 2);
  ASSERT_OK_AND_ASSIGN(const v1::PartInfo part, PutPart(upload, 1, "bytes"));
  ASSERT_OK(uploads_.Complete("k", upload, {part.part_id()}, {}));
  EXPECT_EQ(master_.executions("FinishPart"), 1);
  EXPECT_EQ(master_.executions("CommitObject"), 1);
  EXPECT_EQ(*Get("k"), "bytes");
}

TEST_F(UploadsTest, AnAbortedUploadTakesNoParts) {
  ASSERT_OK_AND_ASSIGN(const uint64_t upload, uploads_.Begin("k", {}));
  ASSERT_OK(PutPart(upload, 1, "bytes"));
  ASSERT_OK(uploads_.Abort(upload));
  EXPECT_EQ(master_.open_drafts(), 0u);
  EXPECT_THAT(PutPart(upload, 2, "bytes"), HasReason(v1::REASON_DRAFT_ENDED));
  EXPECT_THAT(uploads_.ListParts("k", upload, 0, 9), HasReason(v1::REASON_DRAFT_ENDED));
}

TEST_F(UploadsTest, UploadsOfTwoGroupsAreListedInOrderPageByPage) {
  cluster_.AddGroup(2, "n1:1");
  master_.SetCluster(cluster_);
  for (uint32_t shard = 0; shard < 16; shard += 2) {
    cluster_.BeginMove(shard, 2);
    cluster_.FinishMove(shard);
  }
  std::vector<std::pair<std::string, uint64_t>> begun;
  for (int i = 0; i < 30; ++i) {
    const std::string key = "k" + std::to_string(10 + i / 2);  // two of each
    ASSERT_OK_AND_ASSIGN(const uint64_t upload, uploads_.Begin(key, {}));
    begun.emplace_back(key, upload);
  }
  std::vector<std::pair<std::string, uint64_t>> seen = {{"", 0}};
  for (bool more = true; more;) {
    ASSERT_OK_AND_ASSIGN(const UploadPage page,
                         uploads_.List("k", seen.back().first, seen.back().second, 4));
    for (const v1::UploadInfo& upload : page.uploads) {
      seen.emplace_back(upload.key(), upload.upload_id());
    }
    more = page.more;
  }
  seen.erase(seen.begin());
  EXPECT_EQ(seen, begun);
}

}  // namespace
}  // namespace ballast::client
