// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/documents/document_case.h"

namespace ballast::harness::documents {
namespace {

class CorsDocumentTest : public DocumentCase {
 protected:
  Reply PutRules(const Strings& rules) const {
    return client_.Send("PUT", bucket_ + "?cors", {}, CorsXml(rules));
  }
  int Preflight(const std::string& origin, const std::string& method) const {
    const Headers headers = {{"Origin", origin}, {"Access-Control-Request-Method", method}};
    return anonymous_.Send("OPTIONS", object_, "", headers).status;
  }
};

TEST_F(CorsDocumentTest, ARuleAllowsOnlyItsWholeOrigin) {
  const std::string rule =
      "<AllowedOrigin>https://*<!--x-->.example</AllowedOrigin>"
      "<AllowedMethod>G<![CDATA[ET]]></AllowedMethod><AllowedMethod>PUT</AllowedMethod>";
  PutRules({rule}).Must();
  EXPECT_EQ(Preflight("https://a.example", "PUT"), 200);
  EXPECT_EQ(Preflight("https://a.test", "PUT"), 403);
  EXPECT_EQ(Preflight("https://a.example", "GET"), 200);
}

TEST_F(CorsDocumentTest, AnInvalidRuleIsRefused) {
  const std::string origin = "<AllowedOrigin>*</AllowedOrigin>";
  const std::string method = "<AllowedMethod>GET</AllowedMethod>";
  const std::string valid = origin + method;
  EXPECT_THAT(PutRules({}), HasStatus(400));
  EXPECT_THAT(PutRules(Strings(101, valid)), HasStatus(400));
  for (const std::string& rule : {origin, method, valid + "<AllowedMethod>FETCH</AllowedMethod>",
                                  valid + "<AllowedOrigin>https://*.*.example</AllowedOrigin>",
                                  valid + "<AllowedHeader>x-*-*</AllowedHeader>",
                                  valid + "<MaxAgeSeconds>long</MaxAgeSeconds>",
                                  valid + "<AllowedHeaders>*</AllowedHeaders>"}) {
    EXPECT_THAT(PutRules({rule}), HasStatus(400)) << rule;
  }
  EXPECT_THAT(root_.Get(bucket_ + "?cors"), IsS3Error(404, "NoSuchCORSConfiguration"));
}

}  // namespace
}  // namespace ballast::harness::documents
