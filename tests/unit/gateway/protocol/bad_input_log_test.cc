// SPDX-License-Identifier: Apache-2.0
#include "gateway/protocol/message_reader.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::gateway {
namespace {

using ::testing::ElementsAre;
using ::testing::SizeIs;

SteadyTime At(int ms) { return SteadyTime::FromOrigin(absl::Milliseconds(100000 + ms)); }

struct Written {
  std::vector<std::string> lines;
  bool blocked = false;
  BadInputLog::Writer Writer() {
    return [this](uint64_t line, absl::string_view problem, uint64_t skipped) {
      if (!blocked) {
        lines.push_back(absl::StrCat(line, " ", problem, " ", skipped));
      }
      return !blocked;
    };
  }
};

TEST(BadInputLogTest, SaysABurstThenSomeASecondAndCountsTheRest) {
  Written written;
  BadInputLog log(written.Writer());
  for (uint64_t line = 1; line <= 1000; ++line) {
    log.Note(line, "bad", At(0));
  }
  EXPECT_THAT(written.lines, SizeIs(BadInputLog::kBurst));
  EXPECT_EQ(written.lines.back(), "100 bad 0");
  log.Note(1001, "bad", At(99));
  EXPECT_THAT(written.lines, SizeIs(100));
  log.Note(1002, "bad", At(100));
  EXPECT_EQ(written.lines.back(), "1002 bad 901");
  log.Note(1003, "bad", At(100));
  log.End();
  EXPECT_EQ(written.lines.back(), "1003 the end 1");
}

TEST(BadInputLogTest, AllowanceDoesNotPileUp) {
  Written written;
  BadInputLog log(written.Writer());
  log.Note(1, "bad", At(0));
  for (uint64_t line = 2; line <= 1000; ++line) {
    log.Note(line, "bad", At(3600000));
  }
  EXPECT_THAT(written.lines, SizeIs(BadInputLog::kBurst + 1));
}

TEST(BadInputLogTest, WhatCannotBeSaidNowIsCounted) {
  Written written;
  BadInputLog log(written.Writer());
  written.blocked = true;
  log.Note(1, "bad", At(0));
  log.Note(2, "bad", At(0));
  written.blocked = false;
  log.Note(3, "bad", At(0));
  log.End();
  EXPECT_THAT(written.lines, ElementsAre("3 bad 2"));
}

}  // namespace
}  // namespace ballast::gateway
