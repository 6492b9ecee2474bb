// SPDX-License-Identifier: Apache-2.0

#include <string>
#include <vector>

#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/security/security_directory.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/scaled.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/programs/ballastd/test_authority.h"

namespace ballast::security {
namespace {

class RotationStepsTest : public ::testing::Test {
 protected:
  RotationStepsTest() {
    before_.credentials = old_.Issue(Role::kNode);
    before_.sealing_key = RandomBytes(kSealingKeyBytes);
    before_.cluster_id = "cluster";
  }

  v1::RotationOrder Order(int phase, const StoredSecurity& server) const {
    v1::RotationOrder order;
    order.set_phase(static_cast<v1::RotationPhase>(phase));
    order.set_authorities((phase < v1::ROTATION_PHASE_RETIRING ? old_.certificate : "") +
                          new_.certificate);
    if (phase >= v1::ROTATION_PHASE_RETIRING) {
      order.set_wrapping_public_key(*PublicKeyOf(wrapping_key_));
      order.set_wrapped_sealing_key(
          *WrapSealingKey(sealing_key_, wrapping_key_, *PublicKeyOf(server.credentials.key)));
    }
    return order;
  }

  // As TrustAgent does it.
  absl::Status Follow(int phase, SecurityStore& store) const {
    const v1::RotationOrder order = Order(phase, store.Get());
    if (NeedsNewCertificate(order, store.Get())) {
      v1::Certificates certificates;
      certificates.set_authority(order.authorities());
      certificates.set_own(new_.Issue(Role::kNode, store.Get().next_key).certificate);
      RETURN_IF_ERROR(
          store.Update([&](StoredSecurity& s) { EXPECT_OK(AdoptCertificates(certificates, s)); }));
    }
    RETURN_IF_ERROR(
        store.Update([&](StoredSecurity& s) { EXPECT_OK(AdoptAuthorities(order, s)); }));
    return store.Update([&](StoredSecurity& s) { EXPECT_OK(AdoptSealingKey(order, s)); });
  }

  void Install(FileSystem& fs, const std::vector<std::string>& directories) const {
    ASSERT_OK(
        (*SecurityStore::Open(fs, directories))->Update([&](StoredSecurity& s) { s = before_; }));
  }

  const TestAuthority old_;
  const TestAuthority new_;
  const std::string wrapping_key_ = GenerateKey();
  const std::string sealing_key_ = RandomBytes(kSealingKeyBytes);
  StoredSecurity before_;
};

TEST_F(RotationStepsTest, ACrashAtAnyWriteLosesNoKeyAndTheRotationContinues) {
  for (const std::vector<std::string>& directories :
       {std::vector<std::string>{"/a"}, {"/a", "/b"}}) {
    // Replacing a file takes seven operations, and is atomic.
    for (uint64_t step = 1;; step += directories.size() == 1 ? testing::Scaled(10, 3) : 7) {
      SCOPED_TRACE(step);
      testing::MemFileSystem fs;
      Install(fs, directories);
      ASSERT_OK_AND_ASSIGN(auto store, SecurityStore::Open(fs, directories));
      fs.FailAfter(step);
      int phase = v1::ROTATION_PHASE_PREPARING;
      std::string reported_key;
      for (; phase <= v1::ROTATION_PHASE_SEALING && Follow(phase, *store).ok(); ++phase) {
        if (phase == v1::ROTATION_PHASE_PREPARING) reported_key = store->Get().next_key;
      }
      const bool finished = !fs.failed();
      Rng rng(step);
      fs.Crash(&rng);

      ASSERT_OK_AND_ASSIGN(store, SecurityStore::Open(fs, directories));
      EXPECT_OK(CheckCredentials(store->Get().credentials));
      for (; phase <= v1::ROTATION_PHASE_SEALING; ++phase) ASSERT_OK(Follow(phase, *store));
      const StoredSecurity after = store->Get();
      EXPECT_TRUE(reported_key.empty() || after.credentials.key == reported_key);
      EXPECT_NE(after.credentials.key, before_.credentials.key);
      EXPECT_EQ(after.credentials.authority, new_.certificate);
      EXPECT_EQ(after.next_key, "");
      EXPECT_EQ(after.sealing_key, sealing_key_);
      EXPECT_THAT(after.OtherSealingKeys(), ::testing::ElementsAre(before_.sealing_key));
      if (finished) break;
    }
  }
}

TEST_F(RotationStepsTest, ADiskThatMissedTheRotationIsAcceptedAndRewritten) {
  testing::MemFileSystem fs;
  Install(fs, {"/away", "/b"});
  ASSERT_OK_AND_ASSIGN(const auto store, SecurityStore::Open(fs, {"/b"}));
  for (int phase = 1; phase <= v1::ROTATION_PHASE_SEALING; ++phase)
    ASSERT_OK(Follow(phase, *store));
  EXPECT_EQ((*SecurityStore::Open(fs, {"/away", "/b"}))->Get(), store->Get());
  ASSERT_OK(store->CheckDirectoryIsFree("/away"));
  ASSERT_OK(store->AddDirectory("/away"));
  EXPECT_EQ((*SecurityStore::Open(fs, {"/away"}))->Get(), store->Get());
}

TEST_F(RotationStepsTest, AServerNeverDropsTheAuthorityOfItsOwnCertificate) {
  StoredSecurity stored = before_;
  EXPECT_FALSE(AdoptAuthorities(Order(v1::ROTATION_PHASE_RETIRING, stored), stored).ok());
  EXPECT_EQ(stored, before_);
}

TEST_F(RotationStepsTest, NothingOnAnOldDiskUnwrapsTheNewSealingKey) {
  StoredSecurity server = before_;
  server.credentials.key = GenerateKey();
  const v1::RotationOrder order = Order(v1::ROTATION_PHASE_SEALING, server);
  StoredSecurity old_disk = before_;
  EXPECT_FALSE(AdoptSealingKey(order, old_disk).ok());
  EXPECT_EQ(old_disk, before_);
  ASSERT_OK(AdoptSealingKey(order, server));
  EXPECT_EQ(server.sealing_key, sealing_key_);
}

TEST_F(RotationStepsTest, ACertificateNamesItsAuthority) {
  ASSERT_OK_AND_ASSIGN(const auto both, ReadAuthorities(old_.certificate + new_.certificate));
  ASSERT_EQ(both.size(), 2);
  EXPECT_EQ(ReadCertificate(before_.credentials.certificate)->authority_id, both[0].id);
  EXPECT_NE(both[0].id, both[1].id);
}

}  // namespace
}  // namespace ballast::security
