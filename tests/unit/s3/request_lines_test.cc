// SPDX-License-Identifier: Apache-2.0
#include "s3/observe/request_lines.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "s3/observe/tracer.h"

namespace ballast::s3 {
namespace {

RequestRecord Download() {
  RequestRecord record;
  record.id = "1A";
  record.begun = absl::FromUnixMillis(1'798'000'000'123);
  record.elapsed = absl::Microseconds(2500);
  record.method = "GET";
  record.operation = "GetObject";
  record.bucket = "photos";
  record.key = "2026/a b.jpg";
  record.http_status = 200;
  record.sent_bytes = 12;
  record.peer = "192.0.2.1:4000";
  record.access_key_id = "KEY";
  record.account = "alice";
  return record;
}

RequestRecord Failure(int http_status, absl::string_view error, absl::string_view key_id = "KEY") {
  RequestRecord record = Download();
  record.http_status = http_status;
  record.error = error;
  record.access_key_id = key_id;
  return record;
}

bool Traces(absl::string_view query, const RequestRecord& record) {
  return TraceFilter::Parse(ParseQuery(query).value()).value().Matches(record);
}

TEST(RequestLineTest, HasTheFieldsThatAreNotEmpty) {
  EXPECT_EQ(RequestLine(Download()),
            R"({"time":"2026-12-23T04:26:40.123Z","event":"request","id":"1A","origin":"s3",)"
            R"("operation":"GetObject","method":"GET","bucket":"photos","key":"2026/a b.jpg",)"
            R"("status":200,"duration_us":2500,"received_bytes":0,"sent_bytes":12,)"
            R"("peer":"192.0.2.1:4000","access_key":"KEY","account":"alice"})"
            "\n");
}

TEST(RequestLineTest, KeepsControlCharactersOnlyAsEscapes) {
  RequestRecord record = Download();
  const std::string key = std::string(1, '\0') + "\"\\\n\r\x1b[2J\x7f\xc2\x9b\xe2\x80\xa8";
  record.key = key;
  const std::string line = RequestLine(record);
  EXPECT_THAT(line, testing::MatchesRegex("[ -~]*\n"));
  EXPECT_EQ(nlohmann::json::parse(line)["key"], key);
}

TEST(RequestLineTest, ReplacesBytesThatAreNotUtf8) {
  RequestRecord record = Download();
  for (int byte = 0x80; byte <= 0xff; ++byte) {
    const std::string key = {'a', static_cast<char>(byte), '"'};
    record.key = key;
    EXPECT_EQ(nlohmann::json::parse(RequestLine(record))["key"], "a\xef\xbf\xbd\"") << byte;
  }
}

TEST(RequestLineTest, TruncatesLongInputEvenInsideACharacter) {
  RequestRecord record = Download();
  const std::string key = std::string(2047, 'k') + "€" + std::string(30'000, 'k');
  record.key = key;
  const auto line = nlohmann::json::parse(RequestLine(record));
  EXPECT_EQ(line["key"], std::string(2047, 'k') + "\xef\xbf\xbd");
  EXPECT_EQ(line["truncated"], true);
}

TEST(RequestLineTest, EachEntryIsARecordWithItsOwnOutcome) {
  const std::vector<EntryOutcome> entries = {{"a", "", 200, ""}, {"b", "v", 403, "AccessDenied"}};
  RequestRecord request = Download();
  request.operation = "DeleteObjects";
  request.key = "";
  request.entries = entries;
  std::vector<std::string> seen;
  ForEachLoggedRecord(request, [&](const RequestRecord& record) {
    seen.push_back(absl::StrCat(record.id, " ", record.operation, " ", record.key,
                                record.version_id, " ", record.http_status, record.error));
  });
  EXPECT_THAT(seen, testing::ElementsAre("1A DeleteObjects  200", "1A DeleteObjectsEntry a 200",
                                         "1A DeleteObjectsEntry bv 403AccessDenied"));
}

TEST(AuditTest, IncludesChangesAdministrationAndTraces) {
  for (const char* method : {"PUT", "POST", "DELETE"}) {
    RequestRecord change = Download();
    change.method = method;
    EXPECT_TRUE(IsAudited(change)) << method;
  }
  RequestRecord action = Download();
  action.administrative = true;
  EXPECT_TRUE(IsAudited(action));
  RequestRecord trace = Download();
  trace.operation = kTraceOperation;
  EXPECT_TRUE(IsAudited(trace));
}

TEST(AuditTest, IncludesReadsOnlyIfDeniedOrFailedWithoutAKey) {
  EXPECT_FALSE(IsAudited(Download()));
  EXPECT_FALSE(IsAudited(Failure(200, "", "")));
  EXPECT_FALSE(IsAudited(Failure(404, "NoSuchKey")));
  EXPECT_TRUE(IsAudited(Failure(403, "AccessDenied")));
  EXPECT_TRUE(IsAudited(Failure(400, "ExpiredToken")));
  EXPECT_TRUE(IsAudited(Failure(400, "AuthorizationHeaderMalformed", "")));
}

TEST(AuditTest, ExcludesHealthChecksAndPreflights) {
  RequestRecord record = Failure(503, "", "");
  record.operation = "Health";
  EXPECT_FALSE(IsAudited(record));
  record.operation = "Preflight";
  record.method = "OPTIONS";
  EXPECT_FALSE(IsAudited(record));
}

TEST(TraceFilterTest, AllConditionsMustHold) {
  EXPECT_TRUE(Traces("", Download()));
  EXPECT_TRUE(Traces("bucket=photos&prefix=2026/&errors=false&slower-than=2ms", Download()));
  for (const char* query :
       {"bucket=photo", "bucket=photos&prefix=a", "errors=true", "slower-than=3ms"}) {
    EXPECT_FALSE(Traces(query, Download())) << query;
  }
  EXPECT_TRUE(Traces("errors=true", Failure(404, "NoSuchKey")));
  EXPECT_TRUE(Traces("errors=true", Failure(200, "InternalError")));
  RequestRecord trace = Download();
  trace.operation = kTraceOperation;
  EXPECT_FALSE(Traces("", trace));
}

TEST(TraceFilterTest, RefusesUnknownParametersAndBadValues) {
  for (const char* query : {"buckets=a", "errors=maybe", "slower-than=5", "slower-than=-1s"}) {
    EXPECT_FALSE(TraceFilter::Parse(ParseQuery(query).value()).ok()) << query;
  }
}

TEST(TraceOutputTest, PrintsOneSafeLineForARequestOrALoss) {
  RequestRecord record = Failure(404, "NoSuchKey");
  record.key = "a\n\x1b";
  EXPECT_EQ(FormatTraceLine(RequestLine(record), {"http://a", false, false}).value(),
            "04:26:40.123Z 404      2.5 ms       12 B  GetObject       $'photos/a\\n\\x1b'  "
            "error=NoSuchKey access_key=KEY peer=192.0.2.1:4000 id=1A\n");
  EXPECT_EQ(FormatTraceLine(LostLinesLine(record.begun, 7), {"http://a", false, true}).value(),
            "04:26:40.123Z http://a missed 7 lines: the output is read too slowly\n");
}

TEST(TraceOutputTest, SkipsKeepalivesAndRefusesOtherText) {
  EXPECT_EQ(FormatTraceLine(R"({"event":"keepalive"})", {"", true, false}).value(), "");
  for (const char* line : {"<html>", "", "[1]", R"({"event":1})"}) {
    EXPECT_FALSE(FormatTraceLine(line, {"", true, false}).ok()) << line;
  }
}

}  // namespace
}  // namespace ballast::s3
