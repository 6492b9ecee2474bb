// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/oidc/provider.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/err.h>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/security/crypto.h"
#include "tests/unit/s3/oidc/signer.h"

namespace ballast::s3::oidc {
namespace {

Json GoodClaims() {
  return {{"iss", "https://id.test"}, {"aud", "store"}, {"sub", "u1"}, {"exp", 2000}};
}

bool Accepts(const std::vector<Json>& keys, const std::string& text) {
  const auto token = Token::Parse(text);
  return token.ok() && KeySet::Parse(JwksOf(keys))->Verifies(*token);
}

// The error code for GoodClaims with `changes`, in which null removes a claim.
std::string ClaimsError(const Json& changes, const std::string& nonce = "") {
  Token token;
  token.claims = GoodClaims();
  token.claims.merge_patch(changes);
  const absl::Status status =
      CheckClaims(token, {"https://id.test", "store", nonce}, absl::FromUnixSeconds(1000));
  return status.ok() ? "" : ErrorOf(status).name;
}

TEST(TokenTest, VerifiesEverySupportedAlgorithmAndDetectsChangedClaims) {
  const Signer& rsa = SharedRsaSigner();
  const std::map<std::string, Signer> signers = {{"RS256", rsa},
                                                 {"RS384", rsa},
                                                 {"RS512", rsa},
                                                 {"PS256", rsa},
                                                 {"PS384", rsa},
                                                 {"PS512", rsa},
                                                 {"ES256", Signer::Ec("P-256")},
                                                 {"ES384", Signer::Ec("P-384")},
                                                 {"ES512", Signer::Ec("P-521")}};
  for (const auto& [algorithm, signer] : signers) {
    const Json header = {{"alg", algorithm}, {"kid", "k"}};
    const std::string token = signer.Sign(header, GoodClaims());
    EXPECT_TRUE(Accepts({signer.Jwk("k")}, token)) << algorithm;
    const std::string changed =
        SigningInput(header, {{"sub", "u2"}}) + token.substr(token.rfind('.'));
    EXPECT_FALSE(Accepts({signer.Jwk("k")}, changed)) << algorithm;
    for (const size_t cut : {1, 4, 40}) {
      EXPECT_FALSE(Accepts({signer.Jwk("k")}, token.substr(0, token.size() - cut))) << algorithm;
    }
    EXPECT_FALSE(Accepts({signer.Jwk("k")}, token + std::string(1000, 'A'))) << algorithm;
    EXPECT_EQ(ERR_peek_error(), 0U);
  }
}

TEST(TokenTest, RefusesSymmetricAndUnsignedTokens) {
  const std::string input = SigningInput({{"alg", "HS256"}}, GoodClaims());
  const std::string mac = absl::WebSafeBase64Escape(security::HmacSha256("client secret", input));
  const std::string none = SigningInput({{"alg", "none"}}, GoodClaims());
  for (const std::string& text : {absl::StrCat(input, ".", mac), none + ".", none + ".AAAA",
                                  SigningInput({{"alg", "RS256"}}, GoodClaims()) + "."}) {
    EXPECT_THAT(std::string(Token::Parse(text).status().message()),
                testing::HasSubstr("RS, PS or ES"));
  }
}

TEST(TokenTest, RefusesMalformedTokens) {
  const Signer& signer = SharedRsaSigner();
  const Json header = {{"alg", "RS256"}};
  const std::string deep = absl::WebSafeBase64Escape(
      absl::StrCat("{\"a\":", std::string(8000, '['), std::string(8000, ']'), "}"));
  for (const std::string& text :
       {std::string(), std::string(".."), std::string("a.b.c.d.e"), absl::StrCat(deep, ".e30.AAAA"),
        signer.Sign(header, Json::array()), signer.Sign(header, GoodClaims()) + "=",
        signer.Sign({{"alg", "RS256"}, {"crit", {"b64"}}}, GoodClaims()),
        signer.Sign(header, {{"sub", std::string(kTokenBytesMax, 'x')}})}) {
    EXPECT_EQ(ErrorOf(Token::Parse(text).status()).name, "InvalidIdentityToken")
        << text.substr(0, 60);
  }
}

TEST(TokenTest, AKeyMustFitTheTokensAlgorithmAndId) {
  const Signer& rsa = SharedRsaSigner();
  const Signer ec = Signer::Ec("P-256");
  Json only_rs256 = rsa.Jwk("r");
  only_rs256["alg"] = "RS256";
  const std::vector<Json> keys = {only_rs256, ec.Jwk("e")};
  EXPECT_TRUE(Accepts(keys, ec.Sign({{"alg", "ES256"}}, GoodClaims())));
  EXPECT_FALSE(Accepts(keys, ec.Sign({{"alg", "ES256"}, {"kid", "r"}}, GoodClaims())));
  EXPECT_FALSE(Accepts(keys, ec.Sign({{"alg", "ES384"}, {"kid", "e"}}, GoodClaims())));
  EXPECT_FALSE(Accepts(keys, rsa.Sign({{"alg", "PS256"}, {"kid", "r"}}, GoodClaims())));
  const Signer other = Signer::Ec("P-256");
  EXPECT_FALSE(
      Accepts(keys, other.Sign({{"alg", "ES256"}, {"jwk", other.Jwk("e")}}, GoodClaims())));
}

TEST(TokenTest, AKeySetSkipsUnusableKeys) {
  const Signer ec = Signer::Ec("P-256");
  Json for_encryption = ec.Jwk("a");
  for_encryption["use"] = "enc";
  Json off_curve = ec.Jwk("b");
  off_curve["y"] = off_curve["x"];
  Json unknown_curve = ec.Jwk("c");
  unknown_curve["crv"] = "";
  std::vector<Json> keys = {for_encryption,
                            off_curve,
                            unknown_curve,
                            Signer::Rsa(1024).Jwk("d"),
                            {{"kty", "oct"}, {"k", "c2VjcmV0"}},
                            {{"kty", "OKP"}},
                            7};
  EXPECT_FALSE(KeySet::Parse(JwksOf(keys)).ok());
  EXPECT_FALSE(KeySet::Parse("<html>").ok());
  keys.push_back(ec.Jwk("e"));
  EXPECT_TRUE(Accepts(keys, ec.Sign({{"alg", "ES256"}, {"kid", "e"}}, GoodClaims())));
}

TEST(TokenTest, ChecksIssuerAudienceSubjectAndTimes) {
  for (const char* const good :
       {R"({})", R"({"aud": ["x", "store"]})", R"({"aud": "x", "azp": "store"})",
        R"({"exp": 1000.5})", R"({"nbf": 1060})"}) {
    EXPECT_EQ(ClaimsError(Json::parse(good)), "") << good;
  }
  for (const char* const bad :
       {R"({"iss": "https://id.test/"})", R"({"iss": null})", R"({"aud": "store2"})",
        R"({"aud": null})", R"({"aud": {"a": "store"}})", R"({"sub": null})", R"({"sub": ""})",
        R"({"sub": 1})", R"({"sub": "a\nb"})", R"({"exp": null})", R"({"exp": "2000"})",
        R"({"nbf": 1061})", R"({"nbf": "0"})"}) {
    EXPECT_EQ(ClaimsError(Json::parse(bad)), "InvalidIdentityToken") << bad;
  }
  EXPECT_EQ(ClaimsError({{"exp", 1000}}), "ExpiredToken");
}

TEST(TokenTest, TheTokenOfALoginNeedsItsNonceAndTheClientAsAudience) {
  EXPECT_EQ(ClaimsError({{"nonce", "n"}}, "n"), "");
  for (const char* const bad : {R"({})", R"({"nonce": "m"})", R"({"nonce": "n", "azp": "x"})",
                                R"({"nonce": "n", "aud": "x", "azp": "store"})"}) {
    EXPECT_EQ(ClaimsError(Json::parse(bad), "n"), "InvalidIdentityToken") << bad;
  }
}

}  // namespace
}  // namespace ballast::s3::oidc
