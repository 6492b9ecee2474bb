// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <utility>

#include "common/store/rocks_store.h"
#include "common/store/table_directory.h"
#include "gtest/gtest.h"
#include "services/master/metadata/database/database_salvage.h"
#include "services/master/metadata/database/object_database.h"
#include "tests/integration/master/service_fixture.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"

// A listing meets a malformed record in a table whose checksums are right, which no rebuild corrects.

namespace ballast::master {
namespace {

// A base class, because it has to outlive the machine.
struct DatabaseFiles {
  testing::MemFileSystem fs;
  std::shared_ptr<store::OrderedStore> opened;
};

class DamagedReadTest : protected DatabaseFiles, public ServiceFixture {
 protected:
  DamagedReadTest() : ServiceFixture(Opener(opened), FactsWithReads(*this)) {}

  void SetUp() override {
    const auto directory =
        std::make_shared<store::TableDirectory>(fs, store::TableDirectory::Options{.path = "/"});
    directory->SetSoleCopy(true);
    machine_.UseTables(directory);
    machine_.EnableSalvage(
        {[] { return uint64_t{1000}; }, [](const absl::Status&) {}, [](ShardId) {}});
    Start();
    ASSERT_OK(Put("key", "value"));
    ASSERT_OK(List());
    OnExecutor([this] {
      const auto cursor = opened->NewCursor("m", store::OrderedStore::Access::kNormal);
      cursor->Seek(ListingPrefix(TableKind::kObjects, "key"));
      ASSERT_TRUE(cursor->valid());
      opened->Put(cursor->key(), "\xff");
    });
  }

  static store::StoreOpener Opener(std::shared_ptr<store::OrderedStore>& kept) {
    return [&kept](const auto& directory, absl::string_view catalog) {
      auto result = store::RocksOpener(MiB(8), nullptr, kSpacerKeys)(directory, catalog);
      if (result.ok()) kept = *result;
      return result;
    };
  }
  static MasterServiceFacts FactsWithReads(DamagedReadTest& test) {
    MasterServiceFacts facts = Facts();
    facts.run_read = [&test](Task read) {
      if (std::exchange(test.verify_during_read_, false)) test.VerifyTables();
      read();
    };
    facts.on_damage = [](const absl::Status&) { return false; };
    return facts;
  }

  void VerifyTables() {
    machine_.SuspectDamage();
    machine_.Sweep();
  }
  absl::Status List() {
    v1::ListObjectsResponse response;
    return Call(&v1::Master::Stub::ListObjects, v1::ListObjectsRequest(), &response);
  }

  bool verify_during_read_ = false;  // on the executor
};

TEST_F(DamagedReadTest, AnEarlierRecoveryDoesNotHideIt) {
  OnExecutor([this] { VerifyTables(); });
  ASSERT_EQ(List().code(), absl::StatusCode::kDataLoss);
  v1::CountCopiesResponse counts;
  EXPECT_EQ(Call(&v1::Master::Stub::CountCopies, v1::CountCopiesRequest(), &counts).code(),
            absl::StatusCode::kDataLoss);
}

TEST_F(DamagedReadTest, ARecoveryDuringTheReadAllowsOneRetry) {
  OnExecutor([this] { verify_during_read_ = true; });
  EXPECT_EQ(List().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(List().code(), absl::StatusCode::kDataLoss);
}

}  // namespace
}  // namespace ballast::master
