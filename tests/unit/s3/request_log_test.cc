// SPDX-License-Identifier: Apache-2.0
#include "s3/observe/request_log.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "s3/observe/line_queue.h"

namespace ballast::s3 {
namespace {

class RequestLogTest : public testing::Test {
 protected:
  void TearDown() override { ::unlink(path_.c_str()); }

  std::string Content() const {
    std::ifstream file(path_);
    return {std::istreambuf_iterator<char>(file), {}};
  }

  const std::string path_ = absl::StrCat(testing::TempDir(), "request_log_", ::getpid());
};

TEST(LineQueueTest, ReportsDroppedLinesInTheirPlace) {
  LineQueue queue(8);
  for (const char* line : {"one\n", "second\n", "3\n"}) queue.Push(line);
  EXPECT_THAT(queue.Take(absl::ZeroDuration()),
              testing::MatchesRegex("one\n[^\n]*\"lines_lost\",\"count\":2[}]\n"));
  queue.Push("four\n");
  EXPECT_EQ(queue.Take(absl::ZeroDuration()), "four\n");
}

TEST_F(RequestLogTest, AFailedWriteLeavesNoPartialLineAndCanBeRepeated) {
  const auto file = LogFile::Open(path_).value();
  rlimit original = {};
  ASSERT_EQ(::getrlimit(RLIMIT_FSIZE, &original), 0);
  const rlimit small = {9, original.rlim_max};
  const auto handler = ::signal(SIGXFSZ, SIG_IGN);
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &small), 0);
  absl::string_view lines = "first\nsecond\n";
  const absl::Status status = file->Append(lines);
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &original), 0);
  ::signal(SIGXFSZ, handler);
  EXPECT_FALSE(status.ok());
  EXPECT_EQ(Content(), "first\n");
  EXPECT_TRUE(file->Append(lines).ok());
  EXPECT_EQ(Content(), "first\nsecond\n");
}

TEST_F(RequestLogTest, ABlockedFileBlocksNoRequestAndEveryLineIsWrittenOrCounted) {
  constexpr uint64_t kRequests = 10'000;  // more than twice the queue
  ASSERT_EQ(::mkfifo(path_.c_str(), 0600), 0);
  const int idle_reader = ::open(path_.c_str(), O_RDONLY | O_NONBLOCK);
  auto log = RequestLog::Open(RequestLog::Kind::kAccess, path_).value();
  const std::string key(2000, 'k');
  RequestRecord record;
  record.key = key;
  for (uint64_t i = 0; i < kRequests; ++i) log->OnRequest(record);
  std::ifstream pipe(path_);
  std::string content;
  std::thread reader([&] {
    for (std::string line; std::getline(pipe, line);) absl::StrAppend(&content, line, "\n");
  });
  log.reset();
  reader.join();
  ::close(idle_reader);
  uint64_t written = 0;
  uint64_t lost = 0;
  for (const absl::string_view line : absl::StrSplit(content, '\n', absl::SkipEmpty())) {
    const auto parsed = nlohmann::json::parse(line.begin(), line.end());
    if (parsed["event"] == "request") ++written;
    lost += parsed.value("count", uint64_t{0});
  }
  EXPECT_GT(lost, 0U);
  EXPECT_EQ(written + lost, kRequests);
}

}  // namespace
}  // namespace ballast::s3
