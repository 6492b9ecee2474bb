// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/protections.h"

#include "absl/strings/str_cat.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/chunks/profile_choice.h"
#include "tests/unit/services/shardctl/core/config_machine_fixture.h"

namespace ballast::shardctl {
namespace {

class ProtectionsTest : public ConfigMachineTest {
 protected:
  static v1::UpdateSettingsRequest Set(const std::string& bucket, uint32_t failures,
                                       v1::ErasureMode mode = v1::ERASURE_MODE_AUTO,
                                       ErasureProfile profile = {0, 0}) {
    v1::UpdateSettingsRequest request;
    v1::Protection& protection = *request.mutable_set_protection();
    protection.set_bucket(bucket);
    protection.set_failures(failures);
    protection.set_mode(mode);
    profile.CopyTo(protection);
    return request;
  }
  static v1::UpdateSettingsRequest Remove(const std::string& bucket) {
    v1::UpdateSettingsRequest request;
    request.set_remove_protection(bucket);
    return request;
  }
  // As the masters get them: "bucket/failures/mode/profile".
  std::vector<std::string> Entries() {
    std::vector<std::string> entries;
    const v1::Registry registry = machine_.RegistryProto();
    for (const v1::Protection& one : registry.settings().protections()) {
      entries.push_back(absl::StrCat(one.bucket(), "/", one.failures(), "/", one.mode(), "/",
                                     ErasureProfile::Of(one).ToString()));
    }
    return entries;
  }
};

TEST_F(ProtectionsTest, TheStoresEntryComesWithTheFirstAndStays) {
  using ::testing::ElementsAre;
  ASSERT_OK(Do(Remove("b")));
  EXPECT_THAT(Entries(), ElementsAre());
  ASSERT_OK(Do(Set("b", 2, v1::ERASURE_MODE_FIXED, {4, 2})));
  ASSERT_OK(Do(Set("a", 4)));
  EXPECT_THAT(Entries(), ElementsAre("/0/0/0+0", "a/4/1/0+0", "b/2/2/4+2"));
  ASSERT_OK(Do(Set("", 0)));
  ASSERT_OK(Do(Set("b", 1)));
  ASSERT_OK(Do(Remove("a")));
  EXPECT_THAT(Entries(), ElementsAre("/0/1/0+0", "b/1/1/0+0"));
  ASSERT_OK(Do(Remove("b")));
  ASSERT_OK(Do(Remove("")));
  EXPECT_THAT(Entries(), ElementsAre("/0/1/0+0"));
}

TEST_F(ProtectionsTest, AChangeRaisesTheRegistrysVersionAndIsInItsImage) {
  const uint64_t before = machine_.registry_version();
  ASSERT_OK(Do(Set("b", 2, v1::ERASURE_MODE_FIXED, {4, 2})));
  EXPECT_GT(machine_.registry_version(), before);
  ConfigMachine restored(16);
  ASSERT_OK(restored.RestoreImage("controller", machine_.TakeImage("controller")));
  EXPECT_EQ(restored.RegistryProto().DebugString(), machine_.RegistryProto().DebugString());
}

TEST_F(ProtectionsTest, ABadEntryIsRefusedAndChangesNothing) {
  constexpr v1::ErasureMode kFixed = v1::ERASURE_MODE_FIXED;
  for (const v1::UpdateSettingsRequest& request :
       {Set("a/b", 1), Set(".a", 1), Set(std::string(64, 'a'), 1), Set({"a\0", 2}, 1), Set("a", 5),
        Set("", 1), Set("a", 1, static_cast<v1::ErasureMode>(4)), Set("a", 1, kFixed),
        Set("a", 0, kFixed, {1, 0}), Set("a", 2, kFixed, {9, 2}), Set("a", 3, kFixed, {2, 3}),
        Set("a", 2, v1::ERASURE_MODE_AUTO, {4, 2})}) {
    EXPECT_THAT(Do(request), HasReason(v1::REASON_INVALID_ARGUMENT)) << request.DebugString();
  }
  EXPECT_THAT(Entries(), ::testing::IsEmpty());
}

TEST_F(ProtectionsTest, TheNumberOfEntriesIsLimited) {
  log::Settings settings;
  for (size_t i = 0; i < kProtectionsMax; ++i) settings.add_protections();
  EXPECT_OK(ValidateProtections(settings));
  settings.add_protections();
  EXPECT_THAT(ValidateProtections(settings), HasReason(v1::REASON_INVALID_ARGUMENT));
}

TEST_F(ProtectionsTest, TheCompactModeIsRefusedAsALeaderOf03LogsIt) {
  log::Command command = CommandOf(Set("", 0)).value();
  command.mutable_update_settings()->mutable_set_protection()->set_mode(v1::ERASURE_MODE_COMPACT);
  EXPECT_THAT(Apply(command), HasReason(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(Entries(), ::testing::IsEmpty());
  ASSERT_OK(Do(Set("", 0, v1::ERASURE_MODE_COMPACT)));
  EXPECT_EQ(machine_.RegistryProto().settings().protections(0).mode(), v1::ERASURE_MODE_COMPACT);
}

TEST_F(ProtectionsTest, CompressionNeedsAKnownValueAndOutlastsOtherUpdates) {
  v1::UpdateSettingsRequest request;
  request.set_compression(v1::COMPRESSION_ON);
  ASSERT_OK(Do(request));
  request.set_compression(static_cast<v1::Compression>(3));
  EXPECT_THAT(Do(request), HasReason(v1::REASON_INVALID_ARGUMENT));
  ASSERT_OK(Do(Set("", 0)));
  EXPECT_EQ(machine_.RegistryProto().settings().compression(), v1::COMPRESSION_ON);
}

}  // namespace
}  // namespace ballast::shardctl
