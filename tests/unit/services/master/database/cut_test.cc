// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/store/rocks_store.h"
#include "common/store/table_directory.h"
#include "gtest/gtest.h"
#include "services/master/metadata/database/auxiliary_table.h"
#include "tests/support/mem_file_system.h"

namespace ballast::master {
namespace {

class DatabaseCutTest : public ::testing::Test {
 protected:
  static constexpr int kRecords = 2000;

  DatabaseCutTest() {
    for (int i = 0; i < kRecords; i += 2) {
      table_.Put(PositionOf(i), "old");
      expected_[PositionOf(i)] = "old";
    }
  }

  static std::string PositionOf(int number) { return absl::StrCat("/t", 10000 + number); }

  // Replaces, adds and erases records all over the table.
  void ChangeAll() {
    for (int i = 0; i < kRecords; ++i) {
      const std::string position = PositionOf(i * 7 % kRecords);
      table_.Put(position, "new");
      if (i % 3 == 0) table_.Erase(position);
    }
  }

  bool Collect(const ObjectRecord& record) {
    EXPECT_TRUE(read_.emplace(record.position(), record.inline_data()).second);
    return read_.size() % 300 != 0;
  }

  void ReadByLoads(ObjectCut& cut) {
    const auto collect = [this](const auto& record, const ImageWriter*) { return Collect(record); };
    while (!cut.ReadLoaded(collect).value()) {
      if (store::BlockingRead load = cut.PlanLoad(4096)) load()();
    }
  }

  testing::MemFileSystem fs_;
  AuxiliaryTable table_{ObjectDatabase::Open(store::RocksOpener(MiB(8), RunOfDatabaseKey),
                                             std::make_shared<store::TableDirectory>(
                                                 fs_, store::TableDirectory::Options{.path = "/"}),
                                             std::nullopt)
                            .value()};
  std::map<std::string, std::string> expected_;
  std::map<std::string, std::string> read_;
};

TEST_F(DatabaseCutTest, ChangesCostBoundedMemory) {
  ObjectCut cut(table_.records());
  do {
    ChangeAll();
    EXPECT_LT(cut.kept_records(), 200u);
  } while (!cut.TryRead([this](const ObjectRecord& record) { return Collect(record); }).value());
  EXPECT_EQ(read_, expected_);
}

TEST_F(DatabaseCutTest, APlannedLoadDoesNotSeeLaterChanges) {
  ObjectCut cut(table_.records());
  store::BlockingRead load = cut.PlanLoad(4096);
  ChangeAll();
  load()();
  ReadByLoads(cut);
  EXPECT_EQ(read_, expected_);
}

TEST_F(DatabaseCutTest, ReadsATableThatWasEmptied) {
  ObjectCut loaded(table_.records());
  ObjectCut direct(table_.records());
  table_.EraseAll("/t");
  ReadByLoads(loaded);
  EXPECT_EQ(read_, expected_);
  read_.clear();
  const auto collect_all = [this](const ObjectRecord& record) {
    Collect(record);
    return true;
  };
  EXPECT_TRUE(direct.TryRead(collect_all).value());
  EXPECT_EQ(read_, expected_);
}

}  // namespace
}  // namespace ballast::master
