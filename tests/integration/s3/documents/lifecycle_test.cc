// SPDX-License-Identifier: Apache-2.0
#include "absl/algorithm/container.h"
#include "absl/time/time.h"
#include "tests/integration/s3/documents/document_case.h"

namespace ballast::harness::documents {
namespace {

const std::string kEnabled = "<Status>Enabled</Status>";
const std::string kDisabled = "<Status>Disabled</Status>";
const std::string kLogsFilter = "<Filter><Prefix>logs/</Prefix></Filter>";
const std::string kAfterOneDay = "<Expiration><Days>1</Days></Expiration>";
const std::string kDateIn2020 = "<Date>2020-01-01T00:00:00Z</Date>";
const std::string kExpired = "<Expiration>" + kDateIn2020 + "</Expiration>";
constexpr char kHttpDateFormat[] = "%a, %d %b %Y %H:%M:%S GMT";

std::string AbortAfter(int days) {
  return absl::StrCat("<AbortIncompleteMultipartUpload><DaysAfterInitiation>", days,
                      "</DaysAfterInitiation></AbortIncompleteMultipartUpload>");
}

// The HTTP date of the first midnight UTC at least `days` after a time that was truncated.
std::string MidnightAfter(const char* format, const std::string& text, int days) {
  const absl::TimeZone utc = absl::UTCTimeZone();
  absl::Time time;
  EXPECT_TRUE(absl::ParseTime(format, text, &time, nullptr)) << text;
  const absl::CivilDay day = absl::ToCivilDay(time, utc) + days + 1;
  return absl::FormatTime(kHttpDateFormat, absl::FromCivil(day, utc), utc);
}

// An endpoint sweeps when it starts.
class LifecycleSweepTest : public ::testing::Test {
 protected:
  void Restart() {
    store_.Stop();
    store_.Start();
  }
  bool Expires(const std::string& bucket, const std::string& key) const {
    return Eventually([&] { return !absl::c_linear_search(client_.Keys(bucket), key); });
  }

  TestStore store_;
  const Actor root_ = store_.Root();
  const ExactClient client_{root_};
};

TEST_F(LifecycleSweepTest, ARuleExpiresExactlyTheObjectsWithItsWholePrefix) {
  const Pairs selections = {
      {"/comment", "<Filter><Prefix>logs<!--x-->/tmp/</Prefix></Filter>"},
      {"/cdata", "<Prefix>logs<![CDATA[/tmp/]]></Prefix>"},
      {"/and", "<Filter><And><Prefix>logs/tmp/</Prefix></And></Filter>"},
      {"/indented", "<Filter>\n  <And>\n    <Prefix>logs/tmp/</Prefix>\n  </And>\n</Filter>"}};
  for (const auto& [bucket, selection] : selections) {
    root_.Put(bucket).Must();
    root_.Put(bucket + "/logs/keep", "old").Must();
    root_.Put(bucket + "/logs/tmp/old", "old").Must();
    root_.Put(bucket + "?lifecycle", LifecycleOf({kEnabled + selection + kExpired})).Must();
    EXPECT_EQ(root_.Get(bucket + "?lifecycle").Must().XmlAll("Prefix"), Strings{"logs/tmp/"})
        << selection;
  }
  Restart();
  for (const auto& [bucket, selection] : selections) {
    ASSERT_TRUE(Expires(bucket, "logs/tmp/old")) << selection;
    EXPECT_EQ(client_.Keys(bucket), Strings{"logs/keep"}) << selection;
  }
}

TEST_F(LifecycleSweepTest, ARuleExpiresOnlyTheObjectsThatMeetAllItsConditions) {
  root_.Put("/files").Must();
  const auto put = [&](const std::string& key, size_t bytes, const std::string& tags) {
    root_.Put("/files/" + key, std::string(bytes, 'x'), {{"x-amz-tagging", tags}}).Must();
  };
  put("other", 3, "a=1&b=2");
  put("logs/one%20tag", 3, "a=1");
  put("logs/other%20value", 3, "a=1&b=22");
  put("logs/small", 2, "a=1&b=2");
  put("logs/large", 4, "a=1&b=2");
  const Strings kept = client_.Keys("/files");
  put("logs/due", 3, "a=1&b=2&c=3");
  const std::string filter =
      "<Filter><And><Prefix>logs/</Prefix><Tag><Key>b</Key><Value>2</Value></Tag>"
      "<Tag><Key>a</Key><Value>1</Value></Tag><ObjectSizeGreaterThan>2</ObjectSizeGreaterThan>"
      "<ObjectSizeLessThan>4</ObjectSizeLessThan></And></Filter>";
  root_.Put("/files?lifecycle", LifecycleOf({kEnabled + kExpired + filter})).Must();
  Restart();
  ASSERT_TRUE(Expires("/files", "logs/due"));
  EXPECT_EQ(client_.Keys("/files"), kept);
}

class LifecycleDocumentTest : public DocumentCase {
 protected:
  Reply PutRules(const Strings& rules) const {
    return client_.Send("PUT", bucket_ + "?lifecycle", {}, LifecycleOf(rules));
  }
};

TEST_F(LifecycleDocumentTest, AnInvalidRuleIsRefusedAndLeavesTheOldRules) {
  const std::string valid = kEnabled + kLogsFilter + kAfterOneDay;
  const auto expiration = [](const std::string& content) {
    return Strings{kEnabled + kLogsFilter + "<Expiration>" + content + "</Expiration>"};
  };
  const auto selection = [](const std::string& content) {
    return Strings{kEnabled + content + kAfterOneDay};
  };
  Strings too_many(1001);
  for (size_t i = 0; i < too_many.size(); ++i) {
    too_many[i] = absl::StrCat("<ID>", i, "</ID>", valid);
  }
  PutRules({"<ID>old</ID>" + valid}).Must();

  const std::map<std::string, Strings> cases = {
      {"days and date", expiration("<Days>1</Days>" + kDateIn2020)},
      {"empty expiration", expiration("")},
      {"zero days", expiration("<Days>0</Days>")},
      {"negative days", expiration("<Days>-1</Days>")},
      {"fraction", expiration("<Days>1.5</Days>")},
      {"2^64 + 1", expiration("<Days>18446744073709551617</Days>")},
      {"days twice", expiration("<Days>1</Days><Days>30</Days>")},
      {"date", expiration("<Date>tomorrow</Date>")},
      {"lower case", {"<Status>enabled</Status>" + kLogsFilter + kAfterOneDay}},
      {"no status", {kLogsFilter + kAfterOneDay}},
      {"two statuses", {valid + kDisabled}},
      {"two expirations", {valid + kExpired}},
      {"disabled", {kDisabled + kLogsFilter + "<Expiration><Days>0</Days></Expiration>"}},
      {"prefix and filter", selection("<Prefix>a</Prefix>" + kLogsFilter)},
      {"two filters", selection(kLogsFilter + kLogsFilter)},
      {"two prefixes", selection("<Filter><Prefix>a</Prefix><Prefix>b</Prefix></Filter>")},
      {"text as filter", selection("<Filter>logs/</Filter>")},
      {"element in prefix", selection("<Filter><Prefix><Value>logs/</Value></Prefix></Filter>")},
      {"no action", {kEnabled + kLogsFilter}},
      {"no rule", {}},
      {"same id", Strings(2, "<ID>a</ID>" + valid)},
      {"long id", {"<ID>" + Repeated("i", 256) + "</ID>" + valid}},
      {"too many", too_many},
      {"abort without days", {kEnabled + kLogsFilter + "<AbortIncompleteMultipartUpload/>"}}};
  for (const auto& [name, rules] : cases) EXPECT_THAT(PutRules(rules), HasStatus(400)) << name;

  const std::string tag = "<Tag><Key>a</Key><Value>1</Value></Tag>";
  const std::string sizes =
      "<ObjectSizeGreaterThan>9</ObjectSizeGreaterThan><ObjectSizeLessThan>9</ObjectSizeLessThan>";
  for (const std::string& content :
       Strings{"<Prefix>a</Prefix>" + tag, "<And>" + tag + tag + "</And>",
               "<Tag><Value>1</Value></Tag>", "<ObjectSizeLessThan>nine</ObjectSizeLessThan>",
               "<And>" + sizes + "</And>", "<And><Suffix>.log</Suffix></And>",
               "<prefix>logs/</prefix>"}) {
    EXPECT_THAT(PutRules(selection("<Filter>" + content + "</Filter>")), HasStatus(400)) << content;
  }
  for (const std::string& action : Strings{
           "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>",
           AbortAfter(1)}) {
    EXPECT_THAT(PutRules({kEnabled + "<Filter>" + tag + "</Filter>" + action}), HasStatus(400))
        << action;
  }
  EXPECT_EQ(root_.Get(bucket_ + "?lifecycle").Must().XmlAll("ID"), Strings{"old"});
}

TEST_F(LifecycleDocumentTest, ValidRulesAreReturnedAsTheyWereSet) {
  const Strings rules = {
      "<ID>all</ID>" + kDisabled + "<Filter/><Expiration><Days>3650</Days></Expiration>",
      "<ID>uploads</ID>" + kEnabled + "<Filter><Prefix>a&amp;b </Prefix></Filter>" + AbortAfter(2),
      "<ID>versions</ID>" + kEnabled +
          "<Filter><Prefix/></Filter><NoncurrentVersionExpiration><NoncurrentDays>1"
          "</NoncurrentDays></NoncurrentVersionExpiration>"
          "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"};
  PutRules(rules).Must();
  EXPECT_EQ(root_.Get(bucket_ + "?lifecycle").Must().XmlAll("Rule"), rules);
}

TEST_F(LifecycleDocumentTest, ExpiryIsReportedAndRoundedUpToMidnight) {
  const Strings rules = {
      "<ID>late</ID>" + kEnabled + kLogsFilter + "<Expiration><Days>30</Days></Expiration>",
      "<ID>soon</ID>" + kEnabled + kLogsFilter + "<Expiration><Days>1<!--x-->0</Days></Expiration>",
      "<ID>off</ID>" + kDisabled + "<Filter/>" + kAfterOneDay,
      "<ID>by date</ID>" + kEnabled + "<Filter><Prefix>dated</Prefix></Filter>" +
          "<Expiration><Date>2100-01-01T00:00:00Z</Date></Expiration>"};
  PutRules(rules).Must();
  Write("dated", "old");
  EXPECT_THAT(root_.Head(PathOf("dated")).Must().Header("x-amz-expiration"),
              ::testing::MatchesRegex(
                  R"(expiry-date="Fri, 01 Jan 2100 00:00:00 GMT", rule-id="by(%20|\+)date")"));

  for (const auto& [way, write] : client_.WritersAndForm(bucket_)) {
    SCOPED_TRACE(way);
    const std::string key = "logs/" + way;
    const Reply written = write(PathOf(key), {}).Must();
    const Reply head = root_.Head(PathOf(key)).Must();
    const std::string date = MidnightAfter(kHttpDateFormat, head.Header("last-modified"), 10);
    for (const Reply& reply : {written, head, root_.Get(PathOf(key)).Must()}) {
      EXPECT_EQ(reply.Header("x-amz-expiration"), "expiry-date=\"" + date + "\", rule-id=\"soon\"")
          << reply;
    }
  }
  EXPECT_FALSE(root_.Head(PathOf("source")).Must().headers.contains("x-amz-expiration"));
}

TEST_F(LifecycleDocumentTest, AnUploadReportsWhenARuleAbortsIt) {
  PutRules({"<ID>abort</ID>" + kEnabled + kLogsFilter + AbortAfter(2)}).Must();
  const Reply created = root_.Post(PathOf("logs/k") + "?uploads").Must();
  const Reply uploads = root_.Get(bucket_ + "?uploads").Must();
  const Reply parts = root_.Get(PathOf("logs/k") + "?uploadId=" + uploads.Xml("UploadId")).Must();
  const std::string date = MidnightAfter(absl::RFC3339_full, uploads.Xml("Initiated"), 2);
  for (const Reply& reply : {created, parts}) {
    EXPECT_EQ(reply.Header("x-amz-abort-date"), date) << reply;
    EXPECT_EQ(reply.Header("x-amz-abort-rule-id"), "abort") << reply;
  }
  EXPECT_FALSE(
      root_.Post(PathOf("other") + "?uploads").Must().headers.contains("x-amz-abort-date"));
}

}  // namespace
}  // namespace ballast::harness::documents
