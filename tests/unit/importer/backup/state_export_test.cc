// SPDX-License-Identifier: Apache-2.0
#include "common/raft/rpc/log_backup.h"

#include <map>

#include "tests/unit/importer/backup/sample_backup.h"

namespace ballast::backup {
namespace {

TEST(StateExportTest, ShowsOneMomentWhileTheMachineChanges) {
  master::TestMachine live;
  for (int i = 100; i < 120; ++i) live.Put(absl::StrCat(i), std::string(KiB(60), 'x'));
  const std::vector<std::string> expected = live.Images();
  StateExport view(live.machine);
  std::map<std::string, std::string> images;
  for (uint64_t sequence = 1;; ++sequence) {
    ASSERT_THAT(live.Delete(absl::StrCat(120 - sequence)), master::Succeeded());
    live.PutChunks(absl::StrCat("new", sequence), {10});
    ASSERT_OK_AND_ASSIGN(const v1::ReadExportResponse piece, view.Read(sequence));
    if (piece.image().empty()) break;
    EXPECT_LE(piece.data().size(), MiB(1));
    images[piece.image()] += piece.data();
  }
  EXPECT_TRUE(images["group"] == expected[0]);
  EXPECT_TRUE(images["shard-00000"] == expected[1]);
}

TEST(StateExportTest, RepeatsOnlyTheLatestPiece) {
  const master::TestMachine live;
  StateExport view(live.machine);
  EXPECT_FALSE(view.Read(0).ok());
  EXPECT_FALSE(view.Read(2).ok());
  EXPECT_EQ(view.Read(1).value().image(), "group");
  EXPECT_EQ(view.Read(1).value().image(), "group");
  EXPECT_EQ(view.Read(2).value().image(), "shard-00000");
  EXPECT_FALSE(view.Read(1).ok());
}

}  // namespace
}  // namespace ballast::backup
