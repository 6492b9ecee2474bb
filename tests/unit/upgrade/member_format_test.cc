// SPDX-License-Identifier: Apache-2.0
#include "absl/strings/str_format.h"
#include "common/base/crc.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/upgrade/legacy_member.h"

namespace ballast::testing {
namespace {

TEST(MemberFormatTest, ChangingVotersKeepsTheStoredFormat) {
  MemFileSystem fs;
  const MemberIdentity legacy = FormatLegacyMember(fs);
  ASSERT_OK(ChangeVoters(fs, "/member", legacy, {{NodeId(1), "h:2"}}));
  EXPECT_EQ(FormatOfMember(fs), kMemberFormatLegacy);
  ASSERT_OK(MarkCurrentFormat(fs, "/member"));
  ASSERT_OK(ChangeVoters(fs, "/member", legacy, {{NodeId(1), "h:3"}}));
  EXPECT_EQ(FormatOfMember(fs), kMemberFormatCurrent);
}

TEST(MemberFormatTest, MarkingAgainAfterAnyInterruptionIsDurable) {
  bool interrupted = true;
  for (uint64_t operation = 1; interrupted; ++operation) {
    MemFileSystem fs;
    FormatLegacyMember(fs);
    fs.FailAfter(operation);
    interrupted = !MarkCurrentFormat(fs, "/member").ok();
    fs.EndProcess();
    ASSERT_OK(MarkCurrentFormat(fs, "/member"));
    fs.Crash(nullptr);
    EXPECT_EQ(FormatOfMember(fs), kMemberFormatCurrent) << operation;
  }
}

TEST(MemberFormatTest, AFutureFormatIsNotMistakenForDamage) {
  const std::string body = "ballast member folder, format 5\nanything else\n";
  const absl::Status status =
      DecodeMemberIdentity("p", absl::StrFormat("%scrc32c %08x\n", body, ComputeCrc32c(body).value))
          .status();
  EXPECT_THAT(status, StatusIs(absl::StatusCode::kFailedPrecondition));
  EXPECT_THAT(status.message(), ::testing::HasSubstr("p has format 5"));
}

TEST(MemberFormatTest, DamageIsNotMistakenForAFutureFormat) {
  MemFileSystem fs;
  FormatLegacyMember(fs);
  ASSERT_OK_AND_ASSIGN(const std::string text, ReadFile(fs, "/member/identity"));
  for (size_t bit = 0; bit < 8 * text.size(); ++bit) {
    std::string flipped = text;
    flipped[bit / 8] ^= static_cast<char>(1 << (bit % 8));
    EXPECT_THAT(DecodeMemberIdentity("p", flipped), StatusIs(absl::StatusCode::kDataLoss));
    EXPECT_THAT(DecodeMemberIdentity("p", text.substr(0, bit / 8)),
                StatusIs(absl::StatusCode::kDataLoss));
  }
}

}  // namespace
}  // namespace ballast::testing
