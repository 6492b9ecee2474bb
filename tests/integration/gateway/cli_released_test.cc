// SPDX-License-Identifier: Apache-2.0
// The command's functions of release 0.3, called through that release's headers.
#include <filesystem>
#include <memory>
#include <utility>

#include "client/admin/secure.h"
#include "client/admin/verbs.h"
#include "client/cli/purge_all.h"
#include "client/cli/server_lookup.h"
#include "gateway/json/embedded/embedded_cluster.h"
#include "gateway/json/embedded/scratch_folder.h"
#include "gateway/json/embedded/unsynced_file_system.h"
#include "gateway/s3/console/command_runner.h"
#include "gateway/s3/console/commands.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace ballast::client {
namespace {

using ::ballast::testing::StatusIs;

class ReleasedCliTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_OK_AND_ASSIGN(scratch_, gateway::ScratchFolder::Make(::testing::TempDir()));
    ASSERT_OK_AND_ASSIGN(cluster_,
                         gateway::EmbeddedCluster::Start(fs_, {.folder = scratch_->path()}));
    options_.cluster = {cluster_->shardctl_address()};
    options_.timeout = absl::Seconds(120);
    ClientOptions connect;
    connect.cluster = options_.cluster;
    ASSERT_OK_AND_ASSIGN(command_.client, Client::Connect(std::move(connect)));
  }

  gateway::UnsyncedFileSystem fs_{PosixFileSystem()};
  std::unique_ptr<gateway::ScratchFolder> scratch_;
  std::unique_ptr<gateway::EmbeddedCluster> cluster_;
  CliOptions options_;
  Cancellation cancel_;
  Command command_{options_, cancel_, nullptr};
};

TEST_F(ReleasedCliTest, APlannedCommandLineRunsWithItsInputAndItsOutputIsCaptured) {
  using s3::console::Role;
  const auto run = [&](const s3::console::CommandRequest& request, const std::string& input) {
    const s3::console::CommandPlan plan = PlanCommand(request, Role::kAdmin).value();
    return s3::console::RunInProcess(plan.command_line, input, *command_.client, cancel_);
  };
  EXPECT_FALSE(PlanCommand({"user create", {"alice"}}, Role::kViewer).ok());
  EXPECT_TRUE(PlanCommand({"status"}, Role::kViewer).value().is_status);
  ASSERT_OK(run({"user create", {"alice"}}, "").status());
  const std::string policy =
      R"({"Statement":[{"Sid":"Mark","Effect":"Deny","Action":"s3:*","Resource":"*"}]})";
  ASSERT_OK(run({"policy set", {}, {{"user", {"alice"}}}}, policy).status());
  ASSERT_OK_AND_ASSIGN(const auto output, run({"policy get", {}, {{"user", {"alice"}}}}, ""));
  EXPECT_THAT(output.lines, ::testing::HasSubstr("Mark"));
}

TEST_F(ReleasedCliTest, AwaitOkRepeatsOnlyWhatIsUnavailable) {
  int calls = 0;
  const auto check = [&] {
    return ++calls == 1 ? absl::UnavailableError("not yet") : absl::NotFoundError("never");
  };
  EXPECT_THAT(AwaitOk(command_, options_.timeout, check), StatusIs(absl::StatusCode::kNotFound));
  EXPECT_EQ(calls, 2);
}

TEST_F(ReleasedCliTest, LookUpServerResolvesARelativePath) {
  v1::Registry registry;
  v1::RegisteredServer& server = *registry.add_servers();
  server.set_server_id("first");
  server.set_name(std::filesystem::absolute("disk1"));
  ASSERT_OK_AND_ASSIGN(const auto found, LookUpServer(command_, registry, "disk1"));
  EXPECT_EQ(found.server_id(), "first");
  EXPECT_THAT(LookUpServer(command_, registry, "disk2"), StatusIs(absl::StatusCode::kNotFound));
}

TEST_F(ReleasedCliTest, PurgeNeedsOnlyAClient) {
  options_.servers = {"unknown"};
  EXPECT_THAT(PurgeAllQuarantined(command_, v1::Registry()), StatusIs(absl::StatusCode::kNotFound));
}

TEST_F(ReleasedCliTest, AnOpenClusterIssuesNoCredentials) {
  CredentialsOptions options;
  options.out = scratch_->path() + "/credentials";
  const absl::StatusOr<v1::Principal> issued = WriteCredentials(command_, options);
  EXPECT_THAT(issued, StatusIs(absl::StatusCode::kFailedPrecondition));
}

}  // namespace
}  // namespace ballast::client
