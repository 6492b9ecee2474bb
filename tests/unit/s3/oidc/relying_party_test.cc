// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/oidc/relying_party.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <thread>

#include "absl/strings/escaping.h"
#include "absl/synchronization/notification.h"
#include "tests/unit/s3/oidc/signer.h"

namespace ballast::s3::oidc {
namespace {

using testing::HasSubstr;

class RelyingPartyTest : public testing::Test, public Clock {
 protected:
  SteadyTime SteadyNow() override { return SteadyTime() + elapsed_; }
  absl::Time WallNow() override { return absl::UnixEpoch(); }

  std::string SignedBy(const Signer& signer, const std::string& nonce = "") const {
    return signer.Sign({{"alg", "ES256"}}, {{"iss", "https://id.test/"},
                                            {"aud", "a b"},
                                            {"sub", "u"},
                                            {"exp", 60},
                                            {"nonce", nonce},
                                            {"policy", "signed"}});
  }
  std::string ErrorFor(const Signer& signer) {
    const auto claims = party_.Verify(provider_, *Token::Parse(SignedBy(signer)), "");
    return claims.ok() ? "" : ErrorOf(claims.status()).name;
  }

  const Signer key_ = Signer::Ec("P-256");
  const Signer next_key_ = Signer::Ec("P-256");
  Provider provider_{.name = "id",
                     .config_url = "http://internal/config",
                     .client_id = "a b",
                     .client_secret = "s:1",
                     .redirect_uri = "https://store/oauth_callback"};
  std::map<std::string, std::string> documents_ = {
      {"http://internal/config",
       R"({"issuer": "https://id.test/", "jwks_uri": "http://internal/keys", "token_endpoint": "http://internal/token",
           "authorization_endpoint": "https://id.test/auth?p=1", "userinfo_endpoint": "http://internal/me"})"},
      {"http://internal/keys", JwksOf({key_.Jwk("1")})}};
  std::vector<FetchRequest> requests_;
  std::function<void()> on_fetch_ = [] {};
  absl::Duration elapsed_ = absl::Hours(1);
  RelyingParty party_{[this](const FetchRequest& request) -> absl::StatusOr<FetchResponse> {
                        on_fetch_();
                        requests_.push_back(request);
                        if (!documents_.contains(request.url))
                          return absl::UnavailableError("down");
                        return FetchResponse{200, documents_[request.url]};
                      },
                      *this};
};

TEST_F(RelyingPartyTest, AnUnknownKeyRefreshesTheKeysAtALimitedRate) {
  EXPECT_EQ(ErrorFor(key_), "");
  documents_["http://internal/keys"] = JwksOf({next_key_.Jwk("2")});
  EXPECT_EQ(ErrorFor(next_key_), "InvalidIdentityToken");
  elapsed_ += Discovery::kPause;
  EXPECT_EQ(ErrorFor(key_), "");
  EXPECT_EQ(requests_.size(), 2U);
  EXPECT_EQ(ErrorFor(next_key_), "");
  EXPECT_EQ(ErrorFor(key_), "InvalidIdentityToken");
  EXPECT_EQ(requests_.size(), 4U);
}

TEST_F(RelyingPartyTest, AWithdrawnKeyStopsWorking) {
  EXPECT_EQ(ErrorFor(key_), "");
  documents_["http://internal/keys"] = JwksOf({next_key_.Jwk("2")});
  elapsed_ += Discovery::kRefreshAfter;
  EXPECT_EQ(ErrorFor(key_), "InvalidIdentityToken");
}

TEST_F(RelyingPartyTest, KnownKeysOutlastAnOutageForADay) {
  EXPECT_EQ(ErrorFor(key_), "");
  const auto documents = std::exchange(documents_, {});
  elapsed_ += Discovery::kRefreshAfter;
  EXPECT_EQ(ErrorFor(key_), "");
  EXPECT_EQ(ErrorFor(next_key_), "IDPCommunicationError");
  EXPECT_EQ(requests_.size(), 3U);
  elapsed_ += Discovery::kUsableFor;
  EXPECT_EQ(ErrorFor(key_), "IDPCommunicationError");
  documents_ = documents;
  elapsed_ += Discovery::kPause;
  EXPECT_EQ(ErrorFor(key_), "");
}

TEST_F(RelyingPartyTest, NobodyWaitsForTheRetryOfAProviderThatIsDown) {
  documents_.clear();
  EXPECT_EQ(ErrorFor(key_), "IDPCommunicationError");
  elapsed_ += Discovery::kPause;
  absl::Notification begun;
  absl::Notification released;
  on_fetch_ = [&] {
    begun.Notify();
    released.WaitForNotification();
  };
  std::thread retry([this] { ErrorFor(key_); });
  begun.WaitForNotification();
  EXPECT_EQ(ErrorFor(key_), "IDPCommunicationError");
  released.Notify();
  retry.join();
}

TEST_F(RelyingPartyTest, ChangedSettingsDiscardTheCachedKeys) {
  EXPECT_EQ(ErrorFor(key_), "");
  provider_.config_url = "";
  provider_.issuer = "https://id.test/";
  provider_.jwks = JwksOf({next_key_.Jwk("2")});
  EXPECT_EQ(ErrorFor(key_), "InvalidIdentityToken");
  EXPECT_EQ(ErrorFor(next_key_), "");
}

TEST_F(RelyingPartyTest, ALoginUsesPkceAndChecksNonceAndIssuer) {
  // The verifier and challenge of RFC 7636, appendix B.
  const LoginSecrets secrets{"S", "N", "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk"};
  EXPECT_EQ(
      *party_.LoginUrl(provider_, secrets),
      "https://id.test/auth?p=1&response_type=code&client_id=a%20b&"
      "redirect_uri=https%3A%2F%2Fstore%2Foauth_callback&scope=openid%20profile%20email&state=S&"
      "nonce=N&"
      "code_challenge=E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM&code_challenge_method=S256");
  documents_["http://internal/token"] = Json{{"id_token", SignedBy(key_, "N")}}.dump();
  EXPECT_TRUE(party_.FinishLogin(provider_, secrets, "c&d", "https://id.test/").ok());
  EXPECT_THAT(requests_.back().form, HasSubstr("&code=c%26d&"));
  EXPECT_THAT(requests_.back().form, HasSubstr("&code_verifier=" + secrets.verifier));
  EXPECT_EQ(requests_.back().authorization, "Basic " + absl::Base64Escape("a%20b:s%3A1"));
  EXPECT_FALSE(party_.FinishLogin(provider_, {"S", "other", "V"}, "c", "").ok());
  requests_.clear();
  EXPECT_FALSE(party_.FinishLogin(provider_, secrets, "c", "https://other.test/").ok());
  EXPECT_TRUE(requests_.empty());
}

TEST_F(RelyingPartyTest, TakesASecondIssuerAndTheSupportedScopes) {
  Json document = Json::parse(documents_["http://internal/config"]);
  document["issuer"] = "http://internal/";
  document["scopes_supported"] = Json::array({"openid", "groups"});
  documents_["http://internal/config"] = document.dump();
  provider_.issuer = "https://other.test/";
  EXPECT_EQ(ErrorFor(key_), "InvalidIdentityToken");
  provider_.issuer = "https://id.test/";
  EXPECT_EQ(ErrorFor(key_), "");
  EXPECT_THAT(*party_.LoginUrl(provider_, {"S", "N", "V"}, /*all_scopes=*/true),
              HasSubstr("&scope=openid%20groups&"));
}

TEST_F(RelyingPartyTest, UserinfoAddsClaimsOfTheSameSubject) {
  provider_.claim_userinfo = true;
  const Token token = *Token::Parse(SignedBy(key_));
  documents_["http://internal/me"] = R"({"sub": "u", "policy": "unsigned", "groups": "g"})";
  const Json claims = party_.Verify(provider_, token, "access").value();
  EXPECT_EQ(requests_.back().authorization, "Bearer access");
  EXPECT_EQ(claims["policy"], "signed");
  EXPECT_EQ(claims["groups"], "g");
  EXPECT_FALSE(party_.Verify(provider_, token, "").ok());
  EXPECT_FALSE(party_.Verify(provider_, token, "a\r\nb").ok());
  documents_["http://internal/me"] = R"({"sub": "v"})";
  EXPECT_FALSE(party_.Verify(provider_, token, "access").ok());
}

}  // namespace
}  // namespace ballast::s3::oidc
