// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/handlers/handler_case.h"

namespace ballast::harness {
namespace {

using SessionsTest = HandlerCase;

TEST_F(SessionsTest, ASessionKeepsTheLimitsOfItsKeyAndNeedsItsOwnToken) {
  Write("k", "k");
  const Actor session = SessionOf(store_.AddKey({{"read_only", true}}));
  EXPECT_EQ(session.Get(object_).status, 200);
  EXPECT_EQ(session.Put(object_).code, "AccessDenied");
  const std::string truncated = session.session_token.substr(0, session.session_token.size() - 2);
  for (const std::string& token : Strings{"", SessionOf(root_).session_token, truncated}) {
    Actor changed = session;
    changed.session_token = token;
    EXPECT_EQ(changed.Get("/").code, "InvalidToken");
  }
  EXPECT_EQ(AssumeRole(session).code, "AccessDenied");
}

TEST_F(SessionsTest, AssumeRoleRefusesWhatItCannotHonor) {
  EXPECT_EQ(AssumeRole(root_, "&Policy=%7B%7D").code, "MalformedPolicyDocument");
  EXPECT_EQ(AssumeRole(root_, "&Policy=" + std::string(2049, '+')).code, "PackedPolicyTooLarge");
  EXPECT_EQ(AssumeRole(root_, "&DurationSeconds=604801").code, "ValidationError");
  EXPECT_EQ(AssumeRole(root_, "&PolicyArns.member.1.arn=arn:aws:iam:::policy/narrow").code,
            "ValidationError");
  EXPECT_EQ(AssumeRole(store_.As(root_.key_id, "wrong")).code, "SignatureDoesNotMatch");
  EXPECT_EQ(AssumeRole(anonymous_).code, "AccessDenied");
}

}  // namespace
}  // namespace ballast::harness
