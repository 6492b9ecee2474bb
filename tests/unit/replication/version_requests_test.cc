// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/verified_upload.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ballast::s3::importer {
namespace {

using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

auto RequestWith(const char* text) { return Field(&StoreRequest::document, HasSubstr(text)); }

TEST(VersionRequestsTest, ACopyThatCannotBeEncryptedIsRefused) {
  const auto refuse = [](const Headers&, Headers&) { return absl::FailedPreconditionError("no"); };
  VersionAttributes attributes;
  attributes.description[kExtractHeader] = "true";
  attributes.tags["a"] = "b";
  attributes.access["x-amz-acl"] = "private";
  attributes.lock.held = true;
  EXPECT_EQ(CreationHeaders(attributes, refuse).value(),
            (Headers{{"x-amz-acl", "private"},
                     {"x-amz-object-lock-legal-hold", "ON"},
                     {"x-amz-tagging", "a=b"}}));
  attributes.encryption["x-amz-server-side-encryption"] = "AES256";
  EXPECT_FALSE(CreationHeaders(attributes, refuse).ok());
}

TEST(VersionRequestsTest, AHoldIsReleasedLastAndOnlyOnRequest) {
  const VersionLock held{.mode = "", .held = true};
  const VersionLock retained{.mode = "GOVERNANCE", .until = absl::FromUnixSeconds(1000)};
  VersionLock both = retained;
  both.held = true;
  EXPECT_THAT(PlanLock({}, both, {}, /*releases_hold=*/true),
              ElementsAre(RequestWith("GOVERNANCE"), RequestWith(">ON<")));
  EXPECT_THAT(PlanLock({}, retained, held, /*releases_hold=*/true),
              ElementsAre(RequestWith("GOVERNANCE"), RequestWith(">OFF<")));
  EXPECT_THAT(PlanLock({}, {}, both, /*releases_hold=*/false), IsEmpty());
}

TEST(VersionRequestsTest, ARetentionIsNeitherShortenedNorRelaxed) {
  const VersionLock early{.mode = "COMPLIANCE", .until = absl::FromUnixSeconds(60)};
  const VersionLock late{.mode = "GOVERNANCE", .until = absl::FromUnixSeconds(120)};
  const auto strictest =
      ElementsAre(::testing::AllOf(RequestWith("COMPLIANCE"), RequestWith("00:02:00")));
  EXPECT_THAT(PlanLock({}, early, late, /*releases_hold=*/true), strictest);
  EXPECT_THAT(PlanLock({}, late, early, /*releases_hold=*/true), strictest);
}

}  // namespace
}  // namespace ballast::s3::importer
