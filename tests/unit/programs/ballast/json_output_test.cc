// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/output/json_output.h"

#include "admin/command_json.h"
#include "admin/message_json.h"
#include "admin/views.h"
#include "common/types/error.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::client {
namespace {

using ::testing::HasSubstr;

std::string StatusJson(const ClusterStatus& status,
                       const std::vector<MaintenanceClient::OfGroup>& groups) {
  return admin::CommandJson(admin::StatusResponse(status, groups, nullptr));
}

TEST(JsonOutputTest, ObjectsHaveAllTheirFacts) {
  v1::ObjectInfo object;
  object.set_key("a \"quoted\"\nkey");
  object.set_generation(7);
  object.set_size_bytes(uint64_t{1} << 42);
  object.set_crc32c(0xab);
  object.set_is_inline(false);
  object.set_chunk_count(3);
  object.set_wanted_replicas(2);
  object.set_modified_unix_ms(5);
  object.add_metadata()->set_name("n");
  object.mutable_metadata(0)->set_value("v");
  EXPECT_EQ(ObjectJson(object),
            R"({"key":"a \"quoted\"\nkey","generation":7,"size_bytes":4398046511104,)"
            R"("crc32c":"000000ab","inline":false,"chunk_count":3,"wanted_replicas":2,)"
            R"("modified_unix_ms":5,"metadata":{"n":"v"}})");
}

TEST(JsonOutputTest, ResultsAndErrorsAreOneLine) {
  PutResult put;
  put.generation = 4;
  EXPECT_THAT(PutJson("k", put, absl::Milliseconds(1500)), HasSubstr("\"seconds\":1.5"));
  EXPECT_EQ(RemovedJson("k", 3, absl::OkStatus()), R"({"key":"k","removed":true,"generation":3})");
  const absl::Status missing = MakeError(v1::REASON_OBJECT_NOT_FOUND, "line\nbreak");
  EXPECT_THAT(RemovedJson("k", 0, missing), HasSubstr("OBJECT_NOT_FOUND"));
  EXPECT_EQ(ErrorJson(missing),
            R"({"error":{"code":"NOT_FOUND","reason":"OBJECT_NOT_FOUND","text":"line\nbreak"}})");
}

TEST(JsonOutputTest, TextThatIsNoUtf8DoesNotEndTheProgram) {
  EXPECT_THAT(ErrorJson(absl::UnavailableError("bad \xff byte")), HasSubstr("bad"));
}

TEST(JsonOutputTest, StatusHoldsSilentMembersAndServersNobodyKnows) {
  ClusterStatus status{.cluster_id = "c", .shard_count = 256, .config_version = 1};
  status.members.push_back({1, "m:1", absl::UnavailableError("silent")});
  status.registry.add_servers()->set_server_id("one");
  status.servers = absl::UnavailableError("nobody");
  const std::string json = StatusJson(status, {});
  EXPECT_THAT(json, HasSubstr(R"("address":"m:1","error":{"code":"UNAVAILABLE")"));
  EXPECT_THAT(json, HasSubstr(R"("liveness":"unknown")"));
  EXPECT_THAT(json, HasSubstr("servers_error"));
}

TEST(JsonOutputTest, StatusHasEveryMemberWithItsDistanceToTheLeader) {
  v1::GetControllerStatusResponse leader;
  leader.set_node_id(1);
  leader.set_is_leader(true);
  leader.set_committed_index(9);
  leader.set_durable_index(9);
  v1::GetControllerStatusResponse follower;
  follower.set_node_id(2);
  follower.set_durable_index(7);
  follower.set_catching_up(true);
  ClusterStatus status;
  status.controllers = {{"c1:1", leader}, {"c2:1", follower}, {"c3:1", absl::UnavailableError("")}};
  const std::string json = StatusJson(status, {});
  EXPECT_THAT(json, HasSubstr(R"("controllers":[{"address":"c1:1","node_id":1,"is_leader":true,)"));
  EXPECT_THAT(json, HasSubstr(R"("durable_index":7,"catching_up":true,)"));
  EXPECT_THAT(json, HasSubstr(R"("entries_behind":2},{"address":"c3:1","error":)"));
}

TEST(JsonOutputTest, StatusTellsWhatEachGroupDoes) {
  MaintenanceClient::OfGroup group;
  group.group = 7;
  group.maintenance.mutable_repair()->set_chunks_one_left(3);
  group.maintenance.add_drains()->set_name("four");
  const std::string json = StatusJson(ClusterStatus(), {group});
  EXPECT_THAT(json, HasSubstr(R"("maintenance":[{"group":7,"repair":{)"));
  EXPECT_THAT(json, HasSubstr(R"("chunks_one_left":3,)"));
  EXPECT_THAT(json, HasSubstr(R"("name":"four")"));
}

TEST(JsonOutputTest, NumbersAreNumbersAndHandlesAreText) {
  v1::RebalanceState state;
  state.set_bytes_planned(UINT64_MAX);
  state.set_eta_ms(-1);
  state.set_mean_pct(1.5);
  state.add_moves()->set_handle(0x0003000000000012);
  const std::string json = admin::CommandJson(state);
  EXPECT_THAT(json, HasSubstr(R"("phase":"PHASE_UNSPECIFIED","triggered":false,"mean_pct":1.5,)"));
  EXPECT_THAT(json, HasSubstr(R"("bytes_planned":18446744073709551615,)"));
  EXPECT_THAT(json, HasSubstr(R"("eta_ms":-1,)"));
  EXPECT_THAT(json, HasSubstr(R"("moves":[{"handle":"0003000000000012",)"));
  EXPECT_THAT(json, HasSubstr(R"("blocked":[])"));
  v1::ExplainResponse explanation;
  explanation.mutable_object()->set_crc32c(0xab);
  EXPECT_THAT(admin::JsonText(admin::ToJson(explanation)), HasSubstr(R"("crc32c":"000000ab")"));
}

}  // namespace
}  // namespace ballast::client
