// SPDX-License-Identifier: Apache-2.0
#include "importer/backup/restore_keys.h"

#include <optional>
#include <set>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/uuid.h"
#include "common/security/crypto.h"
#include "gtest/gtest.h"
#include "protos/internal/shardctl_log.pb.h"
#include "services/shardctl/core/cluster_rules.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"

namespace ballast::backup {
namespace {

// A disk after two rotations.
class RestoreKeysTest : public ::testing::Test {
 protected:
  RestoreKeysTest() {
    EXPECT_OK(fs_.CreateDir("/disk"));
    const auto store = security::SecurityStore::Open(fs_, {"/disk/security"}).value();
    for (const std::string& key : {first_, second_, third_}) {
      EXPECT_OK(store->Update([&](security::StoredSecurity& stored) { stored.sealing_key = key; }));
    }
  }

  std::string CurrentAfterRestore(const std::optional<client::SealedSecret>& sample) {
    EXPECT_OK(UseSealingKeyOf(fs_, {"/disk"}, contents_, sample));
    return security::SecurityStore::Open(fs_, {"/disk/security"}).value()->Get().sealing_key;
  }

  const std::string first_ = std::string(security::kSealingKeyBytes, '1');
  const std::string second_ = std::string(security::kSealingKeyBytes, '2');
  const std::string third_ = std::string(security::kSealingKeyBytes, '3');
  testing::MemFileSystem fs_;
  BackupContents contents_;
};

TEST(RestoredNodeTest, ItsIdIsAboveThoseOfEarlierRestoresAndOfNodesThatJoinedThem) {
  const absl::Time now = absl::FromUnixSeconds(1'800'000'000);
  const uint32_t first = IdAfterRestore(3, now);
  EXPECT_GT(first, 3u + 1000);
  EXPECT_GT(IdAfterRestore(3, now + absl::Minutes(1)), first + 24)
      << "on a machine that knows nothing of it";
  EXPECT_GT(IdAfterRestore(first, now), first + 24);
  EXPECT_GT(IdAfterRestore(first, absl::UnixEpoch()), first + 24);
}

TEST(RestoredNodeTest, ItGetsTheNewIdAndTheOthersAreLockedOut) {
  v1::shardctl_log::Image image;
  for (const uint32_t id : {1, 2, 3}) {
    image.mutable_cluster()->add_principals()->set_id(absl::StrCat(id));
    auto& node = *image.mutable_cluster()->add_nodes();
    node.set_node_id(id);
    node.set_principal_id(absl::StrCat(id));
  }
  const auto restored =
      RestoredController(image.SerializeAsString(), {}, {.id_in_backup = 2, .id = 5000}, {});
  ASSERT_OK(restored);
  ASSERT_TRUE(image.ParseFromString(restored->image));
  EXPECT_EQ(image.cluster().nodes(1).node_id(), 3u);
  EXPECT_EQ(image.cluster().nodes(2).node_id(), 5000u);
  EXPECT_EQ(image.cluster().nodes(2).principal_id(), "2");
  for (const auto& principal : image.cluster().principals()) {
    EXPECT_EQ(principal.revoked(), principal.id() != "2");
  }
}

// A backup with `listed` expired credentials, restored on disks that know of `revoked`.
struct RestoredRevocations {
  RestoredRevocations(int listed, const std::set<std::string>& revoked) {
    image.mutable_cluster()->set_mode(v1::SECURITY_MODE_ENFORCED);
    for (int i = 0; i < listed; ++i)
      image.mutable_cluster()->add_principals()->set_id(absl::StrCat(i));
    const ControllerImage restored =
        RestoredController(
            image.SerializeAsString(), {}, {},
            {.principal_ids = revoked, .known_at = absl::FromUnixSeconds(1'800'000'000)})
            .value();
    EXPECT_TRUE(image.ParseFromString(restored.image));
    unrecorded = restored.unrecorded_revocations;
    trust = shardctl::TrustOf(image.cluster());
  }

  v1::shardctl_log::Image image;
  v1::GetTrustResponse trust;
  uint64_t unrecorded = 0;
};

TEST(RestoredNodeTest, CredentialsThatWereRevokedAfterTheBackupStayRevoked) {
  const std::string later = MakeUuid();
  for (const int listed : {2, shardctl::kPrincipalsMax}) {
    const RestoredRevocations restored(listed, {"1", later});
    EXPECT_THAT(restored.trust.revoked(), ::testing::ElementsAre("1", later)) << listed;
    EXPECT_EQ(restored.unrecorded, 0u);
  }
}

TEST(RestoredNodeTest, RevocationsWithoutRoomAreCounted) {
  std::set<std::string> revoked = {"1"};
  for (int i = 0; i < shardctl::kUnlistedRevocationsMax + 3; ++i) revoked.insert(MakeUuid());
  const RestoredRevocations restored(2, revoked);
  EXPECT_EQ(restored.trust.revoked_size(), shardctl::kUnlistedRevocationsMax + 1);
  EXPECT_EQ(restored.unrecorded, 3u);
}

TEST_F(RestoreKeysTest, TheNewestNamedKeyBecomesCurrent) {
  contents_.header.add_sealing_key_ids(security::SealingKeyId(first_));
  contents_.header.add_sealing_key_ids(security::SealingKeyId(second_));
  EXPECT_EQ(CurrentAfterRestore(std::nullopt), second_);
}

TEST_F(RestoreKeysTest, WithoutNamesTheKeyThatOpensTheAuthoritysBecomesCurrent) {
  EXPECT_EQ(CurrentAfterRestore(std::nullopt), third_);
  contents_.sealed_authority_key = security::Seal(first_, "authority key", "private");
  EXPECT_EQ(CurrentAfterRestore(std::nullopt), first_);
}

TEST_F(RestoreKeysTest, WithoutAnAuthorityTheKeyThatOpensAnAccessKeyBecomesCurrent) {
  const auto record = [](const std::string& key) {
    return absl::StrCat(R"({"sealed_secret":")",
                        absl::Base64Escape(security::Seal(key, "access key id", "secret")),
                        R"("})");
  };
  const std::string name = ".ballast/access_keys/id";
  EXPECT_EQ(CurrentAfterRestore(SampleOf(name, record(first_))), first_);
  EXPECT_EQ(CurrentAfterRestore(SampleOf(name, R"({"scoped":)" + record(second_) + "}")), second_);
  EXPECT_EQ(CurrentAfterRestore(SampleOf(name, "ballast-record 13\n" + record(first_))), first_);
  EXPECT_FALSE(SampleOf("bucket/id", record(first_)).has_value());
  for (const char* other :
       {"", "[]", R"({"secret":"plain"})", R"({"scoped":1})", R"({"sealed_secret":1})"}) {
    EXPECT_FALSE(SampleOf(name, other).has_value()) << other;
  }
}

TEST_F(RestoreKeysTest, TheSecretOfAnOpenIdProviderIdentifiesTheKeyToo) {
  const std::string name = ".ballast/access_keys/.openid/company";
  const std::string record =
      absl::StrCat(R"({"sealed_secrets":")",
                   absl::Base64Escape(security::Seal(second_, name, "secrets")), R"("})");
  EXPECT_EQ(CurrentAfterRestore(SampleOf(name, record)), second_);
}

}  // namespace
}  // namespace ballast::backup
