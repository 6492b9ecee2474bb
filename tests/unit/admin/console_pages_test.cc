// SPDX-License-Identifier: Apache-2.0
#include <string>

#include "admin/console/console.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::s3::console {
namespace {

using ::testing::HasSubstr;

struct RecordingSink final : ResponseSink {
  absl::Status Write(absl::Span<const absl::string_view> pieces) override {
    for (const absl::string_view piece : pieces) sent.append(piece.data(), piece.size());
    return absl::OkStatus();
  }
  bool KeepsAlive() override { return true; }

  std::string sent;
};

TEST(ConsolePagesTest, TheReasonOfAWaitStaysText) {
  RecordingSink sink;
  Response response(sink, {});
  ASSERT_TRUE(SendWaitingPage("</p><b>&amp; __NONCE__", response).ok());
  EXPECT_EQ(response.status(), 503);
  EXPECT_THAT(sink.sent, HasSubstr(">&lt;/p&gt;&lt;b&gt;&amp;amp; __NONCE__</p>"));
}

}  // namespace
}  // namespace ballast::s3::console
