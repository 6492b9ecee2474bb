// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/config_machine.h"

#include <google/protobuf/stubs/common.h>
#if GOOGLE_PROTOBUF_VERSION < 4022000
#include <google/protobuf/stubs/logging.h>
#endif

#include <functional>
#include <string>

#include "common/base/rng.h"
#include "common/types/limits.h"
#include "gtest/gtest.h"
#include "tests/unit/services/shardctl/core/config_machine_fixture.h"

namespace ballast::shardctl {
namespace {

v1::RegisterChunkServerRequest Register(uint32_t server, uint64_t boot,
                                        const std::string& address = "127.0.0.1:7600",
                                        const std::string& zone = "") {
  v1::RegisterChunkServerRequest request;
  request.set_server_id(Uuid(server));
  request.set_address(address);
  request.set_zone(zone);
  request.set_boot_epoch(boot);
  return request;
}

// --- registry ------------------------------------------------------------------------------------

TEST_F(ConfigMachineTest, AnImageWhoseShardHasNoOwnerIsRefused) {
  ASSERT_THAT(Do(Join(1)), IsOk());
  log::Image image;
  ASSERT_TRUE(image.ParseFromString(machine_.TakeImage("controller")));
  image.mutable_configurations(0)->set_shard_owner(3, 0);
  ConfigMachine other(16);
  EXPECT_THAT(other.RestoreImage("controller", image.SerializeAsString()),
              StatusIs(absl::StatusCode::kDataLoss));
}

TEST_F(ConfigMachineTest, ServersGetDenseNumbersInTheOrderTheyRegister) {
  EXPECT_EQ(machine_.registry_version(), 1u);
  for (uint32_t n = 1; n <= 3; ++n) {
    ASSERT_THAT(Do(Register(n + 10, 1)), IsOk());
    EXPECT_EQ(last_.server_index(), n);
  }
  EXPECT_EQ(machine_.registry_version(), 4u);
  const v1::Registry registry = machine_.RegistryProto();
  ASSERT_EQ(registry.servers_size(), 3);
  EXPECT_EQ(registry.servers(0).server_id(), Uuid(11));
  EXPECT_EQ(registry.servers(2).state(), v1::SERVER_STATE_ACTIVE);
  EXPECT_EQ(registry.settings().default_replicas(), 3u);
}

TEST_F(ConfigMachineTest, ARepeatedRegistrationChangesNothing) {
  ASSERT_THAT(Do(Register(1, 5)), IsOk());
  ASSERT_THAT(Do(Register(1, 5)), IsOk());
  EXPECT_EQ(last_.server_index(), 1u);
  EXPECT_EQ(machine_.registry_version(), 2u);
}

TEST_F(ConfigMachineTest, ANewBootMayChangeAddressAndZone) {
  ASSERT_THAT(Do(Register(1, 5)), IsOk());
  ASSERT_THAT(Do(Register(1, 6, "10.0.0.9:7600", "rack-2")), IsOk());
  EXPECT_EQ(last_.server_index(), 1u);
  EXPECT_EQ(machine_.FindServer(Uuid(1))->address(), "10.0.0.9:7600");
  EXPECT_EQ(machine_.FindServer(Uuid(1))->zone(), "rack-2");
  EXPECT_EQ(machine_.FindServer(Uuid(1))->boot_epoch(), 6u);
}

v1::RegisterChunkServerRequest Named(uint64_t boot, const std::string& name,
                                     bool no_placement = false) {
  v1::RegisterChunkServerRequest request = Register(1, boot);
  request.set_name(name);
  request.set_no_placement(no_placement);
  return request;
}

TEST_F(ConfigMachineTest, NamesAndNoPlacementAreKeptAndChangeWithANewBootOnly) {
  ASSERT_THAT(Do(Named(5, "n1", true)), IsOk());
  ASSERT_THAT(Do(Named(5, "n1", true)), IsOk());
  EXPECT_EQ(machine_.registry_version(), 2u) << "said again, nothing changes";
  EXPECT_THAT(Do(Named(5, "n2", true)), HasReason(v1::REASON_DUPLICATE_SERVER));
  EXPECT_THAT(Do(Named(5, "n1", false)), HasReason(v1::REASON_DUPLICATE_SERVER));
  const v1::RegisteredServer before = machine_.RegistryProto().servers(0);
  EXPECT_EQ(before.name(), "n1");
  EXPECT_TRUE(before.no_placement());
  ASSERT_THAT(Do(Named(6, "Größe ☂", false)), IsOk());
  const v1::RegisteredServer after = machine_.RegistryProto().servers(0);
  EXPECT_EQ(after.name(), "Größe ☂");
  EXPECT_FALSE(after.no_placement());
}

TEST_F(ConfigMachineTest, NamesAreShortTextWithoutControlCharacters) {
  const struct {
    std::string name;
    bool good;
  } cases[] = {{"", true},
               {std::string(256, 'n'), true},
               {"\"quoted\" \xc2\xa0", true},  // U+00A0 is a space
               {std::string(257, 'n'), false},
               {std::string("a\0b", 3), false},
               {"two\nlines", false},
               {"\x7f", false},
               {"\xc2\x80", false},  // U+0080 and U+009F are control characters
               {"\xc2\x9f", false},
               {"\xff", false},
               {"cut \xc2", false}};
  for (const auto& one : cases) {
    const auto command = CommandOf(Named(1, one.name));
    EXPECT_EQ(command.ok(), one.good) << ::testing::PrintToString(one.name);
    if (!command.ok()) {
      EXPECT_THAT(command.status(), HasReason(v1::REASON_INVALID_ARGUMENT));
    }
  }
}

TEST_F(ConfigMachineTest, ImagesKeepNamesAndRefuseMalformedOnes) {
  ASSERT_THAT(Do(Named(1, "n1", true)), IsOk());
  const std::string bytes = machine_.TakeImage("controller");
  ConfigMachine other(16);
  ASSERT_THAT(other.RestoreImage("controller", bytes), IsOk());
  EXPECT_EQ(other.TakeImage("controller"), bytes);
  EXPECT_TRUE(other.RegistryProto().servers(0).no_placement());
  log::Image image;
  ASSERT_TRUE(image.ParseFromString(bytes));
  image.mutable_servers(0)->set_name("a\tb");
  EXPECT_THAT(other.RestoreImage("controller", image.SerializeAsString()),
              StatusIs(absl::StatusCode::kDataLoss));
}

TEST_F(ConfigMachineTest, AnOldBootIsRefused) {
  ASSERT_THAT(Do(Register(1, 6)), IsOk());
  EXPECT_THAT(Do(Register(1, 5)), HasReason(v1::REASON_STALE_BOOT));
  EXPECT_EQ(machine_.FindServer(Uuid(1))->boot_epoch(), 6u);
}

TEST_F(ConfigMachineTest, ACopyOfARunningServersFolderIsRefused) {
  ASSERT_THAT(Do(Register(1, 6, "127.0.0.1:7600")), IsOk());
  EXPECT_THAT(Do(Register(1, 6, "127.0.0.1:7601")), HasReason(v1::REASON_DUPLICATE_SERVER));
  EXPECT_EQ(machine_.FindServer(Uuid(1))->address(), "127.0.0.1:7600");
}

TEST_F(ConfigMachineTest, ARestartDoesNotUndoARemoval) {
  ASSERT_THAT(Do(Register(1, 1)), IsOk());
  ASSERT_THAT(SetState(1, v1::SERVER_STATE_REMOVED), IsOk());
  EXPECT_THAT(Do(Register(1, 1)), HasReason(v1::REASON_UNKNOWN_SERVER));
  EXPECT_THAT(Do(Register(1, 2)), HasReason(v1::REASON_UNKNOWN_SERVER));
  ASSERT_THAT(SetState(1, v1::SERVER_STATE_ACTIVE), IsOk());
  ASSERT_THAT(Do(Register(1, 2)), IsOk());
  EXPECT_EQ(last_.server_index(), 1u);
  ASSERT_THAT(Do(Register(2, 1)), IsOk());
  EXPECT_EQ(last_.server_index(), 2u);
}

TEST_F(ConfigMachineTest, TheProcessOfARemovedServerIsNotTakenBackANewOneIs) {
  ASSERT_THAT(Do(Register(1, 5)), IsOk());
  ASSERT_THAT(SetState(1, v1::SERVER_STATE_REMOVED), IsOk());
  ASSERT_THAT(SetState(1, v1::SERVER_STATE_ACTIVE), IsOk());
  EXPECT_THAT(Do(Register(1, 5)), HasReason(v1::REASON_STALE_BOOT));
  EXPECT_THAT(Do(Register(1, 6)), IsOk());
}

TEST_F(ConfigMachineTest, ARestartKeepsAServerDraining) {
  ASSERT_THAT(Do(Register(1, 1)), IsOk());
  ASSERT_THAT(SetState(1, v1::SERVER_STATE_DRAINING), IsOk());
  ASSERT_THAT(Do(Register(1, 2)), IsOk());
  EXPECT_EQ(machine_.FindServer(Uuid(1))->state(),
            static_cast<uint32_t>(v1::SERVER_STATE_DRAINING));
}

TEST_F(ConfigMachineTest, StatesAreSetOnlyForKnownServersAndKnownStates) {
  EXPECT_THAT(SetState(1, v1::SERVER_STATE_DRAINING), HasReason(v1::REASON_UNKNOWN_SERVER));
  ASSERT_THAT(Do(Register(1, 1)), IsOk());
  EXPECT_THAT(SetState(1, v1::SERVER_STATE_UNSPECIFIED),
              StatusIs(absl::StatusCode::kInvalidArgument));
  EXPECT_THAT(SetState(1, static_cast<v1::ServerState>(9)),
              StatusIs(absl::StatusCode::kInvalidArgument));
  const uint64_t version = machine_.registry_version();
  ASSERT_THAT(SetState(1, v1::SERVER_STATE_ACTIVE), IsOk());
  EXPECT_EQ(machine_.registry_version(), version);
}

TEST_F(ConfigMachineTest, MalformedRegistrationsAreRefused) {
  auto bad = Register(1, 1);
  bad.set_server_id("../../etc/passwd");
  EXPECT_THAT(Do(bad), StatusIs(absl::StatusCode::kInvalidArgument));
  EXPECT_THAT(Do(Register(1, 0)), StatusIs(absl::StatusCode::kInvalidArgument));
  EXPECT_THAT(Do(Register(1, 1, "nowhere")), StatusIs(absl::StatusCode::kInvalidArgument));
  EXPECT_THAT(Do(Register(1, 1, "127.0.0.1:7600", "a zone")),
              StatusIs(absl::StatusCode::kInvalidArgument));
  EXPECT_THAT(Do(Register(1, 1, "127.0.0.1:7600", std::string(65, 'z'))),
              StatusIs(absl::StatusCode::kInvalidArgument));
}

TEST_F(ConfigMachineTest, NumbersRunOutOnceAndForAll) {
  log::Image image;
  ASSERT_TRUE(image.ParseFromString(machine_.TakeImage("controller")));
  image.set_next_server_index(kServerIndexMax);
  ASSERT_THAT(machine_.RestoreImage("controller", image.SerializeAsString()), IsOk());
  ASSERT_THAT(Do(Register(1, 1)), IsOk());
  EXPECT_EQ(last_.server_index(), kServerIndexMax);
  EXPECT_THAT(Do(Register(2, 1)), HasReason(v1::REASON_REGISTRY_FULL));
  EXPECT_THAT(Do(Register(1, 2)), IsOk());
}

TEST_F(ConfigMachineTest, TheRegistryAlwaysFitsIntoAMessage) {
  const std::string zone(kZoneBytesMax, 'z');
  const std::string long_host(240, 'h');
  uint32_t n = 1;
  while (Do(Register(n, 1, long_host + ":7600", zone)).ok()) {
    ASSERT_LT(++n, 20'000u);
  }
  EXPECT_THAT(Do(Register(n, 1, long_host + ":7600", zone)), HasReason(v1::REASON_REGISTRY_FULL));
  EXPECT_GT(n, 8000u);
  EXPECT_LE(machine_.RegistryProto().ByteSizeLong(), kRegistryBytesMax + 1024);
  EXPECT_THAT(Do(Register(1, 2, "h:1")), IsOk()) << "a restart makes room";
  EXPECT_THAT(Do(Register(n, 1, "h:1")), IsOk());
  ConfigMachine other(16);
  ASSERT_THAT(other.RestoreImage("controller", machine_.TakeImage("controller")), IsOk());
  EXPECT_EQ(other.TakeImage("controller"), machine_.TakeImage("controller"));
}

// --- settings ------------------------------------------------------------------------------------

TEST_F(ConfigMachineTest, SettingsChangeFieldByField) {
  v1::UpdateSettingsRequest update;
  update.set_grace_ms(0);
  ASSERT_THAT(Do(update), IsOk());
  EXPECT_EQ(machine_.settings().grace_ms(), 0u);
  EXPECT_EQ(machine_.settings().heartbeat_interval_ms(), 5000u);
  EXPECT_EQ(machine_.registry_version(), 2u);
  ASSERT_THAT(Do(update), IsOk());
  EXPECT_EQ(machine_.registry_version(), 2u);
}

TEST_F(ConfigMachineTest, SettingsOutOfRangeChangeNothing) {
  const auto refuse = [&](const std::function<void(v1::UpdateSettingsRequest&)>& set) {
    v1::UpdateSettingsRequest update;
    update.set_grace_ms(1);  // fine, and must not be taken either
    set(update);
    EXPECT_THAT(Do(update), StatusIs(absl::StatusCode::kInvalidArgument));
    EXPECT_EQ(machine_.registry_version(), 1u);
  };
  refuse([](auto& u) { u.set_default_replicas(0); });
  refuse([](auto& u) { u.set_default_replicas(6); });
  refuse([](auto& u) { u.set_min_replicas(0); });
  refuse([](auto& u) { u.set_min_replicas(4); });  // above default_replicas
  refuse([](auto& u) { u.set_default_replicas(1); });
  refuse([](auto& u) { u.set_inline_bytes(65537); });
  refuse([](auto& u) { u.set_heartbeat_interval_ms(99); });
  refuse([](auto& u) { u.set_draft_expiry_ms(999); });
  refuse([](auto& u) { u.set_grace_ms(86'400'001); });
  refuse([](auto& u) { u.set_session_idle_ms(0); });
}

// --- images --------------------------------------------------------------------------------------

class ConfigMachineImageTest : public ConfigMachineTest {
 protected:
  void SetUp() override {
    ASSERT_THAT(Do(Join(1)), IsOk());
    ASSERT_THAT(Do(Join(1, "10.0.0.1:7500")), IsOk());
    ASSERT_THAT(Do(Register(1, 1)), IsOk());
    ASSERT_THAT(Do(Register(2, 4, "127.0.0.1:7601", "b")), IsOk());
    ASSERT_THAT(SetState(1, v1::SERVER_STATE_DRAINING), IsOk());
    image_ = machine_.TakeImage("controller");
  }

  void ExpectRefused(const std::function<void(log::Image&)>& damage) {
    log::Image image;
    ASSERT_TRUE(image.ParseFromString(image_));
    damage(image);
    EXPECT_THAT(machine_.RestoreImage("controller", image.SerializeAsString()),
                StatusIs(absl::StatusCode::kDataLoss));
    EXPECT_EQ(machine_.TakeImage("controller"), image_);
  }

  std::string image_;
};

TEST_F(ConfigMachineImageTest, AnImageHoldsEverything) {
  ConfigMachine other(16);
  ASSERT_THAT(other.RestoreImage("controller", image_), IsOk());
  EXPECT_EQ(other.TakeImage("controller"), image_);
  EXPECT_EQ(other.current_version(), ConfigVersion(2));
  EXPECT_EQ(*other.FindConfig(ConfigVersion(1)), *machine_.FindConfig(ConfigVersion(1)));
  EXPECT_EQ(other.RegistryProto().SerializeAsString(),
            machine_.RegistryProto().SerializeAsString());
  other.Reset();
  EXPECT_EQ(other.TakeImage("controller"), ConfigMachine(16).TakeImage("controller"));
}

TEST_F(ConfigMachineImageTest, ReplaySkipsWhatTheImageHolds) {
  const auto command = CommandOf(Register(9, 1));
  ASSERT_THAT(command, IsOk());
  EXPECT_EQ(machine_.Apply(RaftIndex(index_), command->SerializeAsString()), "");
  EXPECT_EQ(machine_.FindServer(Uuid(9)), nullptr);
  EXPECT_NE(machine_.Apply(RaftIndex(index_ + 5), command->SerializeAsString()), "");
  EXPECT_NE(machine_.FindServer(Uuid(9)), nullptr);
}

TEST_F(ConfigMachineImageTest, DamagedImagesAreRefusedWhole) {
  ExpectRefused([](log::Image& i) { i.set_format(2); });
  ExpectRefused([](log::Image& i) { i.set_shard_count(17); });
  ExpectRefused([](log::Image& i) { i.mutable_configurations()->DeleteSubrange(0, 1); });
  ExpectRefused([](log::Image& i) { i.mutable_configurations(1)->set_version(3); });
  ExpectRefused([](log::Image& i) { i.mutable_configurations(0)->set_shard_owner(3, 2); });
  ExpectRefused([](log::Image& i) { i.mutable_configurations(0)->add_shard_owner(1); });
  ExpectRefused([](log::Image& i) { i.mutable_configurations(0)->clear_groups(); });
  ExpectRefused([](log::Image& i) { i.mutable_servers()->SwapElements(0, 1); });
  ExpectRefused([](log::Image& i) { i.mutable_servers(0)->set_server_id(Uuid(2)); });
  ExpectRefused([](log::Image& i) { i.mutable_servers(0)->set_state(4); });
  ExpectRefused([](log::Image& i) { i.mutable_servers(0)->set_address(""); });
  ExpectRefused([](log::Image& i) { i.set_next_server_index(2); });
  ExpectRefused([](log::Image& i) { i.set_next_server_index(kServerIndexMax + 2); });
  ExpectRefused([](log::Image& i) { i.set_registry_version(0); });
  ExpectRefused([](log::Image& i) { i.mutable_settings()->set_min_replicas(9); });
  ExpectRefused([](log::Image& i) { i.clear_settings(); });
  EXPECT_THAT(machine_.RestoreImage("other", image_), StatusIs(absl::StatusCode::kDataLoss));
}

TEST_F(ConfigMachineImageTest, NoFlippedOrMissingByteBreaksAnInvariant) {
#if GOOGLE_PROTOBUF_VERSION < 4022000
  const google::protobuf::LogSilencer quiet;  // damaged strings are the point here
#endif
  constexpr uint64_t kSeed = 7;
  Rng rng(kSeed);
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes = image_;
    if (rng.OneIn(4)) {
      bytes.resize(rng.Below(bytes.size()));
    } else {
      bytes[rng.Below(bytes.size())] ^= static_cast<char>(rng.Between(1, 255));
    }
    ConfigMachine other(16);
    const absl::Status status = other.RestoreImage("controller", bytes);
    if (!status.ok()) {
      ASSERT_THAT(status, StatusIs(absl::StatusCode::kDataLoss)) << "seed " << kSeed << " i " << i;
      ASSERT_EQ(other.TakeImage("controller"), ConfigMachine(16).TakeImage("controller"));
      continue;
    }
    // Taken: then what it holds must be whole again, and usable.
    ConfigMachine third(16);
    ASSERT_THAT(third.RestoreImage("controller", other.TakeImage("controller")), IsOk());
    const v1::Registry registry = other.RegistryProto();
    for (const auto& server : registry.servers()) {
      ASSERT_NE(other.FindServer(server.server_id()), nullptr);
    }
  }
}

}  // namespace
}  // namespace ballast::shardctl
