// SPDX-License-Identifier: Apache-2.0
#include "common/base/json_syntax.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace ballast {
namespace {

TEST(JsonSyntaxTest, NamesTheLineAndTheColumn) {
  EXPECT_FALSE(FindJsonSyntaxError("{\"a\": [1, null]}\n").has_value());
  EXPECT_EQ(InvalidJsonText("it", "{\r\n\"\xc3\xa4\": [1,]\r\n}"),
            "it is not valid JSON: line 2, column 9: unexpected ']'; expected a value");
  EXPECT_EQ(InvalidJsonText("it", std::string("{}\n\0x", 5)),
            "it is not valid JSON: line 2, column 1: a NUL character");
}

TEST(JsonSyntaxTest, AnUnfinishedValueIsReportedInItsOwnLine) {
  for (const char* const text : {"", "\n\n", "{\"a\": 1\n\n", "[\"open\n]", "[tru\n]", "[1 2\n]"}) {
    EXPECT_EQ(FindJsonSyntaxError(text).value().line, 1U) << text;
  }
  EXPECT_EQ(FindJsonSyntaxError(std::string(100'000, '[')).value().column, 100'001U);
}

TEST(JsonSyntaxTest, QuotesNoInput) {
  for (const char* const text : {"\"7777", "[\"7777\" x]", "[1 \"7777\"]", "7777e999",
                                 "\"7777\\q\"", "\" - 7777; last read - 7777\xff\""}) {
    EXPECT_THAT(FindJsonSyntaxError(text).value().problem, testing::Not(testing::HasSubstr("77")));
  }
}

}  // namespace
}  // namespace ballast
