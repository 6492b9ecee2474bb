// SPDX-License-Identifier: Apache-2.0
#include "admin/minio/encrypted_body.h"

#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "gtest/gtest.h"

namespace ballast::admin::minio {
namespace {

constexpr size_t kHeader = 41;
constexpr size_t kFragment = 16384;
constexpr size_t kTag = 16;

TEST(EncryptedBodyTest, OpensTheDocumentedResponseOfMinio) {
  const std::string body = absl::HexStringToBytes(
      "0591046c2c27e81559f2e20ca4ccd4ea86482398af4727f7a232049e952163c1005975ece5360a757358cc74f5"
      "ff9445d4c2e38fd70fda50e71e7f729251213d37a0fe2d9f52931eac93");
  EXPECT_EQ(DecryptBody("rootsecret", body).value_or(""), R"({"accounts":null})");
}

// Computed with Python's cryptography.
TEST(EncryptedBodyTest, OpensTheOtherAlgorithms) {
  for (const char* hex :
       {"dcd0bf87c703917b425ab15164954f33d1e34e23912d863f695bbf051dae3dfb0172d325794c65fbc63b6fdf15"
        "523b0fc614e2b310b5447228824e9912e51c2f1def5b4f995cbe3a36f40c",
        "6836656e435fa8c60b68efcd77f68354e92733ae9a4776c2498400c375e7e15c02a98058dc4aedd97c91b9feea"
        "3da6d273a5227c651be7eef9dc6ee2bcefacaaafde9ff96b5b9fd3cf3d88"}) {
    EXPECT_EQ(DecryptBody("rootsecret", absl::HexStringToBytes(hex)).value_or(""),
              R"({"accounts": null})");
  }
}

TEST(EncryptedBodyTest, KeepsTextsAroundTheSizeOfAFragment) {
  for (const size_t size : {size_t{0}, size_t{1}, kFragment, kFragment + 1, 2 * kFragment}) {
    const std::string plain(size, 'x');
    const std::string body = *EncryptBody("password", plain, BodyCipher::kPbkdf2AesGcm);
    EXPECT_EQ(body.size(), kHeader + size + (size > kFragment ? 2 : 1) * kTag);
    EXPECT_EQ(DecryptBody("password", body).value_or("?"), plain);
  }
}

TEST(EncryptedBodyTest, TheResponsesToOneCallerShareTheSaltButNoNonce) {
  constexpr size_t kSalt = 32;
  constexpr size_t kResponses = 300;  // more than one byte of the nonce can count
  const std::string first = *EncryptResponse("alice", "password", "first");
  std::set<std::string> headers = {first.substr(0, kHeader)};
  std::string last;
  for (size_t i = 1; i < kResponses; ++i) {
    last = *EncryptResponse("alice", "password", "later");
    ASSERT_EQ(last.substr(0, kSalt + 1), first.substr(0, kSalt + 1));
    headers.insert(last.substr(0, kHeader));
  }
  EXPECT_EQ(headers.size(), kResponses);
  EXPECT_EQ(DecryptBody("password", first).value_or(""), "first");
  EXPECT_EQ(DecryptBody("password", last).value_or(""), "later");
  EXPECT_NE(EncryptResponse("bob", "password", "")->substr(0, kSalt), first.substr(0, kSalt));
}

TEST(EncryptedBodyTest, AReplacedSecretOpensNoLaterResponse) {
  ASSERT_TRUE(EncryptResponse("carol", "old password", "text").ok());
  const std::string body = *EncryptResponse("carol", "new password", "text");
  EXPECT_EQ(DecryptBody("new password", body).value_or(""), "text");
  EXPECT_FALSE(DecryptBody("old password", body).ok());
}

TEST(EncryptedBodyTest, RefusesAWrongPasswordAndChangedOrMissingBytes) {
  const std::string body =
      *EncryptBody("password", std::string(kFragment + 5, 'x'), BodyCipher::kPbkdf2AesGcm);
  const auto refused = [](absl::string_view password, absl::string_view bytes) {
    return absl::IsInvalidArgument(DecryptBody(password, bytes).status());
  };
  EXPECT_TRUE(refused("Password", body));
  EXPECT_TRUE(refused("password", body + "x"));
  for (const size_t at : {size_t{0}, size_t{32}, kHeader - 1, kHeader, kHeader + kFragment + kTag,
                          kHeader + kFragment + kTag + 1, body.size() - 1}) {
    std::string changed = body;
    changed[at] ^= 0x40;
    EXPECT_TRUE(refused("password", changed)) << at;
    EXPECT_TRUE(refused("password", body.substr(0, at))) << at;
  }
}

}  // namespace
}  // namespace ballast::admin::minio
