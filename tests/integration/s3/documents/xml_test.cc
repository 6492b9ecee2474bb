// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/s3/documents/document_case.h"

namespace ballast::harness::documents {
namespace {

// A document is read in full or refused.
using XmlTextTest = DocumentCase;

std::string DeletionOf(const Strings& objects) { return XmlList("Delete", "Object", objects); }

TEST_F(XmlTextTest, MarkupThatResemblesACommentHidesNoNul) {
  Write("a", "old");
  for (const std::string start : {"<?x <!-- ?><Delete>", "<Delete note=\"<![CDATA[\">"}) {
    const std::string body = start + "<Object><Key>a&#0;b</Key></Object></Delete>";
    EXPECT_THAT(root_.Post(bucket_ + "?delete", body), IsError(400, "MalformedXML")) << start;
  }
  EXPECT_EQ(Keys(), Strings{"a"});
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
    const Reply result =
        root_.Post(bucket_ + "?delete", DeletionOf({"<Key>" + text + "</Key>"})).Must();
    EXPECT_EQ(result.XmlAll("Deleted").size(), 1) << result;
    EXPECT_EQ(Unescaped(result.Xml("Key")), key);
    EXPECT_THAT(root_.Get(PathOf(key)), IsError(404, "NoSuchKey"));
    EXPECT_EQ(Read("a"), "old");
  }
}

TEST_F(XmlTextTest, AnAmbiguousBatchDeleteDeletesNothing) {
  const Strings keys = {"a", "a&e;", "ab", "b"};
  const std::string nul(1, '\0');
  const std::string valid = DeletionOf({"<Key>a</Key>"});
  for (const std::string& body :
       {DeletionOf({"<Key>a<x/>b</Key>"}), DeletionOf({"<Key>a</Key><Key>b</Key>"}),
        DeletionOf({"<Key>a&#0;b</Key>"}), DeletionOf({"<Key>a" + nul + "b</Key>"}),
        DeletionOf({"<Key>a&e;</Key>"}), DeletionOf({"<Key>a&#4294967394;</Key>"}),
        DeletionOf({"<Key>a</Key><IfMatch>other</IfMatch>"}),
        DeletionOf({"<Key>a</Key><Size>three</Size>"}),
        DeletionOf({"<Key>a</Key><Size>3<!--x-->0</Size>"}),
        DeletionOf({"<Key>a</Key><LastModifiedTime>yesterday</LastModifiedTime>"}),
        DeletionOf({"<Key>a</Key><VersionId>null<!--x-->2</VersionId>"}),
        "<!DOCTYPE Delete [<!ENTITY e \"c\">]>" + DeletionOf({"<Key>a&e;</Key>"}),
        valid + DeletionOf({"<Key>b</Key>"}), valid + nul + "<", valid.substr(0, valid.size() - 1),
        DeletionOf(Strings(1001, "<Key>a</Key>"))}) {
    SCOPED_TRACE(::testing::PrintToString(body.substr(0, 100)));
    for (const std::string& key : keys) root_.Put(PathOf(key), "old").Must();
    const Reply reply = root_.Post(bucket_ + "?delete", body);
    EXPECT_EQ(Keys(), keys);
    if (reply.status == 200) {
      EXPECT_EQ(reply.XmlAll("Error").size(), 1) << reply;
      EXPECT_EQ(reply.XmlAll("Deleted"), Strings{});
    } else {
      EXPECT_THAT(reply, IsRejected());
    }
  }
}

TEST_F(XmlTextTest, ADocumentMayBeIndentedAndHaveADeclaration) {
  Write("a", "old");
  const std::string body =
      "\xEF\xBB\xBF<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<!-- comment -->\n"
      "<Delete xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">\n  <Quiet>true</Quiet>\n"
      "  <Object>\n    <Key>a</Key>\n  </Object>\n</Delete>\n";
  root_.Post(bucket_ + "?delete", body).Must();
  EXPECT_THAT(root_.Get(PathOf("a")), IsError(404, "NoSuchKey"));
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
    EXPECT_THAT(root_.Send(query == "delete" ? "POST" : "PUT", bucket_ + "?" + query, body),
                IsRejected())
        << query;
  }
}

TEST_F(XmlTextTest, ACompletionReadsTheWholePartNumber) {
  const std::string upload = BeginUpload(root_, object_);
  root_.Put(upload + "&partNumber=1", "one").Must();
  const std::string etag = root_.Put(upload + "&partNumber=12", "twelve").Must().Header("etag");
  const auto complete = [&](const std::string& number, const std::string& text) {
    const std::string part = "<PartNumber>" + number + "</PartNumber><ETag>" + text + "</ETag>";
    return root_.Post(upload, XmlList("CompleteMultipartUpload", "Part", {part}));
  };
  EXPECT_THAT(complete(absl::StrCat((uint64_t{1} << 32) + 12), etag), IsError(400));
  complete("1<!--x-->2", etag.substr(0, 9) + "<![CDATA[" + etag.substr(9) + "]]>").Must();
  EXPECT_EQ(Read("k"), "twelve");
}

}  // namespace
}  // namespace ballast::harness::documents
