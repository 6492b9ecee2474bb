// SPDX-License-Identifier: Apache-2.0
#include "s3/auth/sessions.h"

#include "gtest/gtest.h"

namespace ballast::s3 {
namespace {

constexpr SessionParent kParentKey{"parent-secret", 7};

// The session's secret, or the error's code.
std::string OpenToken(absl::string_view token, const SessionParent& parent = kParentKey) {
  const absl::StatusOr<Session> claimed = ReadSessionToken(token);
  const absl::StatusOr<std::string> secret =
      claimed.ok() ? VerifySessionToken(token, *claimed, parent) : claimed.status();
  return secret.value_or(ErrorOf(secret.status()).name);
}

TEST(SessionsTest, ATokenCarriesItsSessionAndYieldsItsSecret) {
  const Session session{MakeSessionId("12345678"), "parent", 1000, "{\n}"};
  const SessionCredentials issued = IssueSession(session, kParentKey);
  EXPECT_TRUE(IsSessionId(session.id));
  EXPECT_EQ(OpenToken(issued.token), issued.secret);
  EXPECT_EQ(ReadSessionToken(issued.token)->policy, "{\n}");
  EXPECT_EQ(ReadSessionToken(issued.token)->expires_unix_ms, 1000u);
}

TEST(SessionsTest, ATokenIsInvalidOnceItOrItsParentChanges) {
  const std::string token = IssueSession({"_STS1", "parent", 1000, "{}"}, kParentKey).token;
  const std::string wider = IssueSession({"_STS1", "parent", 1000, ""}, kParentKey).token;
  EXPECT_EQ(OpenToken(wider.substr(0, wider.find('.')) + token.substr(token.find('.'))),
            "InvalidToken");
  EXPECT_EQ(OpenToken(token, {"another-secret", 7}), "InvalidToken");
  EXPECT_EQ(OpenToken(token, {"parent-secret", 8}), "InvalidToken");
  EXPECT_EQ(OpenToken(""), "InvalidToken");
}

TEST(SessionTimeTest, ASessionFromAClockThatWasAheadDoesNotOutlastTheLongestOne) {
  constexpr uint64_t kNowMs = 1'000'000;
  const auto ending_in = [](uint64_t seconds) {
    return CheckSessionTime({"id", "parent", kNowMs + seconds * 1000, ""}, kNowMs);
  };
  EXPECT_FALSE(ending_in(0).ok());
  EXPECT_TRUE(ending_in(kSessionSecondsMax + 60).ok());
  EXPECT_FALSE(ending_in(2 * kSessionSecondsMax).ok());
}

}  // namespace
}  // namespace ballast::s3
