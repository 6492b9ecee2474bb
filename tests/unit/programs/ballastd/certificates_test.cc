// SPDX-License-Identifier: Apache-2.0
#include "common/security/certificates.h"

#include "common/security/crypto.h"
#include "common/security/join_token.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/programs/ballastd/test_authority.h"

namespace ballast::security {
namespace {

using ::ballast::testing::IsOkAndHolds;
using ::ballast::testing::StatusIs;

TEST(CertificatesTest, ACertificateNamesItsHolderAndItsPeriod) {
  const Credentials credentials = TestAuthority().Issue(Role::kAdministrator);
  ASSERT_OK_AND_ASSIGN(const CertificateInfo info, ReadCertificate(credentials.certificate));
  EXPECT_EQ(info.holder.role, Role::kAdministrator);
  EXPECT_EQ(info.holder.id, "holder");
  EXPECT_EQ(info.issued, TestAuthority::kNow);
  EXPECT_OK(CheckCurrent(credentials.certificate, info.issued - absl::Minutes(59)));
  EXPECT_FALSE(CheckCurrent(credentials.certificate, info.issued - absl::Minutes(61)).ok());
  EXPECT_FALSE(CheckCurrent(credentials.certificate, info.issued + absl::Hours(5)).ok());
}

TEST(CertificatesTest, CredentialsNeedTheirOwnAuthorityAndKey) {
  const Credentials good = TestAuthority().Issue(Role::kNode);
  EXPECT_OK(CheckCredentials(good));
  EXPECT_FALSE(CheckCredentials({TestAuthority().certificate, good.certificate, good.key}).ok());
  EXPECT_FALSE(CheckCredentials({good.authority, good.certificate, GenerateKey()}).ok());
  EXPECT_THAT(NormalizePublicKey(good.key), StatusIs(absl::StatusCode::kInvalidArgument));
}

TEST(CertificatesTest, APinnedAuthorityCannotSmuggleInASecondOne) {
  const TestAuthority pinned;
  EXPECT_OK(FingerprintOf(pinned.certificate));
  EXPECT_FALSE(FingerprintOf(pinned.certificate + TestAuthority().certificate).ok());
}

TEST(SealingTest, ASealedTextOpensOnlyUnchangedWithItsKeyAndContext) {
  const std::string key = RandomBytes(kSealingKeyBytes);
  const std::string sealed = Seal(key, "a", "secret");
  EXPECT_NE(sealed, Seal(key, "a", "secret"));
  EXPECT_THAT(Unseal(key, "a", sealed), IsOkAndHolds("secret"));
  EXPECT_FALSE(Unseal(key, "b", sealed).ok());
  EXPECT_FALSE(Unseal(RandomBytes(kSealingKeyBytes), "a", sealed).ok());
  EXPECT_FALSE(Unseal("", "a", sealed).ok());
  for (size_t i = 0; i < sealed.size(); ++i) {
    std::string changed = sealed;
    changed[i] ^= 1;
    EXPECT_FALSE(Unseal(key, "a", changed).ok()) << i;
    EXPECT_FALSE(Unseal(key, "a", sealed.substr(0, i)).ok()) << i;
  }
}

TEST(JoinTokenTest, EveryTruncationAndEveryChangedCharacterIsRefused) {
  v1::JoinToken token;
  token.add_addresses("10.0.0.1:7400");
  token.set_authority_sha256(Sha256("authority"));
  token.set_secret("0123456789abcdef");
  const std::string text = EncodeJoinToken(token);
  ASSERT_OK_AND_ASSIGN(const v1::JoinToken decoded, DecodeJoinToken(text + "\n"));
  EXPECT_EQ(decoded.secret(), token.secret());
  for (size_t i = 0; i < text.size(); ++i) {
    std::string changed = text;
    changed[i] = changed[i] == 'A' ? 'B' : 'A';
    EXPECT_THAT(DecodeJoinToken(changed), StatusIs(absl::StatusCode::kInvalidArgument)) << i;
    EXPECT_FALSE(DecodeJoinToken(text.substr(0, i)).ok()) << i;
  }
}

}  // namespace
}  // namespace ballast::security
