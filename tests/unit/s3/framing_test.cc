// SPDX-License-Identifier: Apache-2.0
// Heads, chunks and responses as bytes.
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "catalog/protocol/response.h"
#include "catalog/protocol/s3_error.h"
#include "s3/http/message.h"
#include "tests/unit/s3/wire_request.h"

namespace ballast::s3 {
namespace {

// Parses `bytes` as if they came `step` at a time.
void ParseInPieces(RequestHead& head, absl::string_view bytes, size_t step) {
  size_t begin = 0;
  for (size_t end = 0; end < bytes.size() && !head.complete() && head.refusal() == 0;) {
    end = std::min(bytes.size(), end + step);
    begin += head.Parse(bytes.substr(begin, end - begin));
  }
}

int RefusalOf(absl::string_view bytes, size_t bytes_max = 1000) {
  RequestHead whole(bytes_max);
  ParseInPieces(whole, bytes, bytes.size());
  RequestHead pieces(bytes_max);
  ParseInPieces(pieces, bytes, 1);
  EXPECT_EQ(whole.refusal(), pieces.refusal()) << bytes;
  EXPECT_EQ(whole.complete(), whole.refusal() == 0);
  return whole.refusal();
}

TEST(RequestHeadTest, KeepsWhatWasSentInOrder) {
  const std::string bytes =
      Lines({"PUT /b/k%2F?a=/ HTTP/1.1", "Host: h", "X-Amz-Meta-A: \xC3\xA9  x ",
             "EXPECT: 100-Continue", "Content-Length: 3", "x-amz-meta-a: 2", ""});
  for (const size_t step : {size_t{1}, size_t{10}, bytes.size()}) {
    RequestHead head(1000);
    ParseInPieces(head, bytes + "abc", step);
    ASSERT_TRUE(head.complete());
    EXPECT_EQ(head.method(), "PUT");
    EXPECT_EQ(head.target(), "/b/k%2F?a=/");
    EXPECT_TRUE(head.expects_continue());
    EXPECT_TRUE(head.keep_alive());
    EXPECT_EQ(head.content_length(), 3U);
    EXPECT_EQ(absl::StrJoin(head.headers(), "\n",
                            [](std::string* out, const HeaderField& field) {
                              absl::StrAppend(out, field.name, "=", field.value);
                            }),
              "host=h\nx-amz-meta-a=\xC3\xA9  x\nexpect=100-Continue\ncontent-length=3\n"
              "x-amz-meta-a=2");
  }
}

TEST(RequestHeadTest, RefusesWhatTwoReadersCouldUnderstandDifferently) {
  EXPECT_EQ(RefusalOf(Lines({"GET / HTTP/1.1", "Host: h", ""})), 0);
  EXPECT_EQ(RefusalOf(Lines({"GET / HTTP/1.0", ""})), 0);
  for (const std::string& bytes :
       {Lines({"GET / HTTP/1.1", ""}), Lines({"GET / HTTP/1.1", "Host: h", "Host: i", ""}),
        Lines({"GET / HTTP/2.0", "Host: h", ""}), Lines({"GET  / HTTP/1.1", "Host: h", ""}),
        Lines({"PUT / HTTP/1.1", "Host: h", "Content-Length: 1", "Content-Length: 2", ""}),
        Lines({"PUT / HTTP/1.1", "Host: h", "Content-Length: -1", ""}),
        Lines({"PUT / HTTP/1.1", "Host: h", "Content-Length: 1", "Transfer-Encoding: chunked", ""}),
        Lines({"GET / HTTP/1.1", "Host: h", "a b: c", ""}),
        Lines({"GET / HTTP/1.1", "Host : h", ""}), std::string("\x16\x03\x01\x02\r\n\r\n")}) {
    EXPECT_EQ(RefusalOf(bytes), 400) << bytes;
  }
  EXPECT_EQ(RefusalOf(Lines({"PUT / HTTP/1.1", "Host: h", "Transfer-Encoding: gzip, chunked", ""})),
            501);
}

TEST(RequestHeadTest, HasALimit) {
  const std::string field = absl::StrCat("x: ", std::string(500, 'x'));
  EXPECT_EQ(RefusalOf(Lines({"GET / HTTP/1.1", "Host: h", field, ""})), 0);
  EXPECT_EQ(RefusalOf(Lines({"GET / HTTP/1.1", "Host: h", field, field, ""})), 431);
  EXPECT_EQ(RefusalOf(std::string(2000, 'G')), 431);
  // The body does not count.
  EXPECT_EQ(RefusalOf(Lines({"PUT / HTTP/1.1", "Host: h", "Content-Length: 2000", ""}) +
                      std::string(2000, 'x')),
            0);
}

std::string Unchunk(absl::string_view text, std::string* rest = nullptr) {
  StringReader source((std::string(text)), 3);
  ChunkedReader reader(source, nullptr);
  const auto all = ReadAll(reader, 100);
  if (rest != nullptr) {
    *rest = std::string(source.rest());
  }
  return all.ok() ? *all : ErrorOf(all.status()).name;
}

TEST(ChunkedReaderTest, EndsBehindTheLastChunk) {
  std::string rest;
  EXPECT_EQ(Unchunk("3\r\nabc\r\nA;x=\"y\"\r\n0123456789\r\n00\r\nt: u\r\n\r\nGET", &rest),
            "abc0123456789");
  EXPECT_EQ(rest, "GET");
}

TEST(ChunkedReaderTest, RefusesOtherFraming) {
  for (const char* text :
       {"\r\n", "x\r\n", "0x3\r\nabc\r\n", "-3\r\nabc\r\n", "3\r\nabcd\r\n0\r\n\r\n",
        "3;a\nb\r\nabc\r\n0\r\n\r\n", "11111111111111111\r\n"}) {
    EXPECT_EQ(Unchunk(text), "InvalidRequest") << text;
  }
  for (const char* text : {"", "3\r\nab", "3\r\nabc\r\n", "0\r\n", "3\r\nabc\r\n0\r\nt: u\r\n"}) {
    EXPECT_EQ(Unchunk(text), "IncompleteBody") << text;
  }
}

class StringSink : public ResponseSink {
 public:
  absl::Status Write(absl::Span<const absl::string_view> pieces) override {
    writes.push_back(absl::StrJoin(pieces, ""));
    return absl::OkStatus();
  }
  bool KeepsAlive() override { return keeps_alive; }

  std::vector<std::string> writes;
  bool keeps_alive = true;
};

TEST(ResponseTest, AWholeAnswerIsOneWrite) {
  StringSink sink;
  Response response(sink, {.date = "D"});
  response.AddHeader("ETag", "\"a\r\nb\"");
  EXPECT_TRUE(response.Send(200, "body").ok());
  EXPECT_TRUE(response.complete());
  EXPECT_EQ(sink.writes,
            std::vector<std::string>{
                "HTTP/1.1 200 OK\r\nDate: D\r\nContent-Length: 4\r\nETag: \"a  b\"\r\n\r\nbody"});
}

TEST(ResponseTest, TheHeadGoesWithTheFirstPieces) {
  StringSink sink;
  Response response(sink, {.date = "D"});
  EXPECT_TRUE(response.Begin(206, 5).ok());
  EXPECT_TRUE(response.Write(std::vector<absl::string_view>{"ab", "c"}).ok());
  EXPECT_TRUE(response.Write("de").ok());
  EXPECT_FALSE(response.complete());
  EXPECT_TRUE(response.End().ok());
  EXPECT_EQ(sink.writes,
            (std::vector<std::string>{
                "HTTP/1.1 206 Partial Content\r\nDate: D\r\nContent-Length: 5\r\n\r\nabc", "de"}));
}

TEST(ResponseTest, ABodyOfUnknownLengthComesInChunks) {
  StringSink sink;
  Response response(sink, {.date = "D"});
  EXPECT_TRUE(response.BeginUnsized(200).ok());
  EXPECT_TRUE(response.Write("0123456789").ok());
  EXPECT_TRUE(response.Write("").ok());  // must not end it
  EXPECT_TRUE(response.End().ok());
  EXPECT_EQ(absl::StrJoin(sink.writes, ""),
            "HTTP/1.1 200 OK\r\nDate: D\r\nTransfer-Encoding: chunked\r\n\r\n"
            "a\r\n0123456789\r\n0\r\n\r\n");
}

TEST(ResponseTest, AnOldClientGetsItUntilTheEndOfTheConnection) {
  StringSink sink;
  Response response(sink, {.http10 = true, .date = "D"});
  EXPECT_TRUE(response.BeginUnsized(200).ok());
  EXPECT_TRUE(response.Write("abc").ok());
  EXPECT_TRUE(response.End().ok());
  EXPECT_TRUE(response.closes());
  EXPECT_EQ(sink.writes,
            std::vector<std::string>{"HTTP/1.1 200 OK\r\nDate: D\r\nConnection: close\r\n\r\nabc"});
}

TEST(ResponseTest, HeadAnswersHaveLengthsAndNoBodies) {
  StringSink sink;
  Response response(sink, {.head_only = true, .date = "D"});
  EXPECT_TRUE(response.Send(200, "abc").ok());
  Response empty(sink, {.date = "D"});
  EXPECT_TRUE(empty.Send(204).ok());
  EXPECT_EQ(sink.writes,
            (std::vector<std::string>{"HTTP/1.1 200 OK\r\nDate: D\r\nContent-Length: 3\r\n\r\n",
                                      "HTTP/1.1 204 No Content\r\nDate: D\r\n\r\n"}));
}

}  // namespace
}  // namespace ballast::s3
