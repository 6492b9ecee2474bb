// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/documents/document_case.h"

namespace ballast::harness::documents {
namespace {

// A document is read in full or refused.
class XmlTextTest : public DocumentCase {
 protected:
  Reply DeleteObjects(const std::string& body) const {
    return client_.Send("POST", bucket_ + "?delete", {}, body);
  }
};

TEST_F(XmlTextTest, MarkupThatResemblesACommentHidesNoNul) {
  Write("a", "old");
  for (const std::string start : {"<?x <!-- ?><Delete>", "<Delete note=\"<![CDATA[\">"}) {
    const std::string body = start + "<Object><Key>a&#0;b</Key></Object></Delete>";
    EXPECT_THAT(DeleteObjects(body), IsS3Error(400, "MalformedXML")) << start;
  }
  EXPECT_EQ(client_.Keys(bucket_), Strings{"a"});
}

TEST_F(XmlTextTest, ABatchDeleteReadsTheWholeKey) {
  const Pairs keys = {{"a<![CDATA[&]]>b", "a&b"},
                      {"a<!--x-->b", "ab"},
                      {"a<?x y?>c", "ac"},
                      {"<![CDATA[a]]><![CDATA[]]]]><![CDATA[>]]>", "a]]>"},
                      {"a&amp;&#x62;&#252;", "a&bü"},
                      {"<![CDATA[a]]> <![CDATA[b]]>", "a b"},
                      {"<![CDATA[a]]> ", "a "},
                      {" a ", " a "},
                      {" ", " "},
                      {"a&#13;", "a\r"},
                      {"<![CDATA[a&amp;]]>", "a&amp;"}};
  for (const auto& [text, key] : keys) {
    SCOPED_TRACE(text);
    Write("a", "old");
    root_.Put(PathOf(key), "old").Must();
    const Reply result = DeleteObjects(DeletionXml({"<Key>" + text + "</Key>"})).Must();
    EXPECT_EQ(result.XmlAll("Deleted").size(), 1) << result;
    EXPECT_EQ(Unescaped(result.Xml("Key")), key);
    ExpectMissing(PathOf(key));
    EXPECT_EQ(Read("a"), "old");
  }
}

TEST_F(XmlTextTest, AnAmbiguousBatchDeleteDeletesNothing) {
  const Strings keys = {"a", "a&e;", "ab", "b"};
  const std::string nul(1, '\0');
  const std::string valid = DeletionXml({"<Key>a</Key>"});
  for (const std::string& body :
       {DeletionXml({"<Key>a<x/>b</Key>"}), DeletionXml({"<Key>a</Key><Key>b</Key>"}),
        DeletionXml({"<Key>a&#0;b</Key>"}), DeletionXml({"<Key>a" + nul + "b</Key>"}),
        DeletionXml({"<Key>a&e;</Key>"}), DeletionXml({"<Key>a&#4294967394;</Key>"}),
        DeletionXml({"<Key>a</Key><IfMatch>other</IfMatch>"}),
        DeletionXml({"<Key>a</Key><Size>three</Size>"}),
        DeletionXml({"<Key>a</Key><Size>3<!--x-->0</Size>"}),
        DeletionXml({"<Key>a</Key><LastModifiedTime>yesterday</LastModifiedTime>"}),
        DeletionXml({"<Key>a</Key><VersionId>null<!--x-->2</VersionId>"}),
        "<!DOCTYPE Delete [<!ENTITY e \"c\">]>" + DeletionXml({"<Key>a&e;</Key>"}),
        valid + DeletionXml({"<Key>b</Key>"}), valid + nul + "<", valid.substr(0, valid.size() - 1),
        DeletionXml(Strings(1001, "<Key>a</Key>"))}) {
    SCOPED_TRACE(::testing::PrintToString(body.substr(0, 100)));
    for (const std::string& key : keys) root_.Put(PathOf(key), "old").Must();
    const Reply reply = DeleteObjects(body);
    EXPECT_EQ(client_.Keys(bucket_), keys);
    if (reply.status == 200) {
      EXPECT_EQ(reply.XmlAll("Error").size(), 1) << reply;
      EXPECT_EQ(reply.XmlAll("Deleted"), Strings{});
    } else {
      EXPECT_THAT(reply, IsInvalidOrNotImplemented());
    }
  }
}

TEST_F(XmlTextTest, ADocumentMayBeIndentedAndHaveADeclaration) {
  Write("a", "old");
  const std::string body =
      "\xEF\xBB\xBF<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<!-- comment -->\n"
      "<Delete xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">\n  <Quiet>true</Quiet>\n"
      "  <Object>\n    <Key>a</Key>\n  </Object>\n</Delete>\n";
  DeleteObjects(body).Must();
  ExpectMissing(PathOf("a"));
}

TEST_F(XmlTextTest, ADeeplyNestedDocumentIsRefused) {
  const std::string nested = Repeated("<a>", 100'000) + Repeated("</a>", 100'000);
  const Pairs roots = {{"delete", "Delete"},
                       {"cors", "CORSConfiguration"},
                       {"lifecycle", "LifecycleConfiguration"},
                       {"tagging", "Tagging"},
                       {"versioning", "VersioningConfiguration"},
                       {"object-lock", "ObjectLockConfiguration"},
                       {"encryption", "ServerSideEncryptionConfiguration"},
                       {"ownershipControls", "OwnershipControls"},
                       {"publicAccessBlock", "PublicAccessBlockConfiguration"}};
  for (const auto& [query, root] : roots) {
    const std::string body = absl::StrCat("<", root, ">", nested, "</", root, ">");
    EXPECT_THAT(client_.Send(query == "delete" ? "POST" : "PUT", bucket_ + "?" + query, {}, body),
                IsInvalidOrNotImplemented())
        << query;
  }
}

TEST_F(XmlTextTest, ACompletionReadsTheWholePartNumber) {
  const std::string upload = BeginUpload(root_, object_);
  root_.Put(upload + "&partNumber=1", "one").Must();
  const std::string etag = root_.Put(upload + "&partNumber=12", "twelve").Must().Header("etag");
  const auto complete = [&](const std::string& number, const std::string& text) {
    const std::string part = "<PartNumber>" + number + "</PartNumber><ETag>" + text + "</ETag>";
    return client_.Send("POST", upload, {}, XmlList("CompleteMultipartUpload", "Part", {part}));
  };
  EXPECT_THAT(complete(absl::StrCat((uint64_t{1} << 32) + 12), etag), HasStatus(400));
  complete("1<!--x-->2", etag.substr(0, 9) + "<![CDATA[" + etag.substr(9) + "]]>").Must();
  EXPECT_EQ(Read("k"), "twelve");
}

}  // namespace
}  // namespace ballast::harness::documents
