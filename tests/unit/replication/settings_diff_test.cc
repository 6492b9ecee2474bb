// SPDX-License-Identifier: Apache-2.0
#include "admin/switchover/unsent.h"

#include <optional>
#include <string>

#include "gtest/gtest.h"

namespace ballast::admin::switchover {
namespace {

using standby::Kind;

SettingDigests One(const std::string& name, const std::string& digest = "1") {
  SettingDigests values;
  values[name] = digest;
  return values;
}

SourceSetting Here(const SettingDigests& values = {}) { return {.values = values}; }

CopySetting There(const SettingDigests& values = {}, bool grants = true) {
  return {.values = values, .received = true, .grants = grants};
}

std::string Undone(Kind kind, const std::optional<SourceSetting>& here,
                   const std::optional<CopySetting>& there) {
  SourceSettings source;
  CopySettings copy;
  if (here.has_value()) source[{kind, "x"}] = *here;
  if (there.has_value()) copy[{kind, "x"}] = *there;
  const auto undone = PlanUndoneSettings(source, copy);
  if (undone.empty()) return "nothing";
  return undone[0].needs_consent ? "consent" : "notice";
}

TEST(SettingsDiffTest, ARemovalNeedsConsentIfWhatComesBackGrantsAccess) {
  EXPECT_EQ(Undone(Kind::kKey, std::nullopt, There()), "consent");
  EXPECT_EQ(Undone(Kind::kPolicy, std::nullopt, There({}, /*grants=*/false)), "notice");
  EXPECT_EQ(Undone(Kind::kKey, std::nullopt, There(One("disabled"))), "nothing");
  EXPECT_EQ(Undone(Kind::kKey, std::nullopt, CopySetting()), "nothing");
  CopySetting bucket = There();
  EXPECT_EQ(Undone(Kind::kBucket, std::nullopt, bucket), "nothing");
  bucket.sent.emplace();
  EXPECT_EQ(Undone(Kind::kBucket, std::nullopt, bucket), "consent");
}

TEST(SettingsDiffTest, AnAdditionNeedsConsentOnlyIfItMayDeny) {
  EXPECT_EQ(Undone(Kind::kMapping, Here(), std::nullopt), "consent");
  EXPECT_EQ(Undone(Kind::kMapping, Here(One("only_allows")), std::nullopt), "notice");
  EXPECT_EQ(Undone(Kind::kUser, Here(), std::nullopt), "notice");
  EXPECT_EQ(Undone(Kind::kUser, Here(One("disabled")), std::nullopt), "nothing");
  EXPECT_EQ(Undone(Kind::kBucket, Here(), std::nullopt), "nothing");
}

TEST(SettingsDiffTest, AChangeNeedsConsentUnlessItIsKnownToBeHarmless) {
  EXPECT_EQ(Undone(Kind::kUser, Here(One("of a later release")), There()), "consent");
  EXPECT_EQ(Undone(Kind::kUser, Here(), There(One("policy"))), "consent");
  EXPECT_EQ(Undone(Kind::kUser, Here(One("email")), There()), "notice");
  EXPECT_EQ(Undone(Kind::kUser, Here(One("policy")), There({}, /*grants=*/false)), "notice");
  EXPECT_EQ(Undone(Kind::kBucket, Here(One("object lock")), There()), "nothing");
  EXPECT_EQ(Undone(Kind::kBucket, Here(One("object lock")), There(One("object lock", "2"))),
            "consent");
}

TEST(SettingsDiffTest, WhatOnlyTheCopyHasChangedUndoesNothing) {
  SourceSetting here = Here(One("policy"));
  CopySetting there = There(One("policy", "2"));
  there.sent = here.values;
  EXPECT_EQ(Undone(Kind::kBucket, here, there), "nothing");
  here.may_be_unsent = false;
  EXPECT_EQ(Undone(Kind::kUser, here, There()), "nothing");
}

}  // namespace
}  // namespace ballast::admin::switchover
