// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/server/own_address.h"

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/env/sockets/tcp_socket.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/network_namespace.h"
#include "tests/support/status_matchers.h"

namespace ballast {
namespace {

using ::ballast::testing::IsOk;
using ::testing::AllOf;
using ::testing::HasSubstr;

constexpr char kRemedy[] = "give --advertise HOST:PORT";
// The empty label fails the lookup without a query to a name server.
constexpr char kUnresolvable[] = "no-such-host..invalid:7400";

class OwnAddressTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_OK_AND_ASSIGN(server_, GrpcServer::Start("127.0.0.1:0", {})); }
  absl::Status Check(const std::string& address, const std::string& controller = "127.0.0.1:7400") {
    return CheckOwnAddress(*server_, {address, kRemedy, {controller}});
  }
  static auto IsRefused(const std::string& why) {
    return ::testing::ResultOf(
        "text", [](const absl::Status& status) { return status.ToString(); },
        AllOf(HasSubstr("INVALID_ARGUMENT"), HasSubstr(why), HasSubstr(kRemedy)));
  }
  std::unique_ptr<GrpcServer> server_;
};

TEST_F(OwnAddressTest, WhereTheServerAnswersIsFine) {
  EXPECT_THAT(Check(server_->address()), IsOk());
  EXPECT_THAT(Check(absl::StrCat("localhost:", server_->port())), IsOk());
}

TEST_F(OwnAddressTest, AllInterfacesAreNoAddress) {
  EXPECT_THAT(Check(absl::StrCat("0.0.0.0:", server_->port())), IsRefused("wildcard address"));
  EXPECT_THAT(Check(absl::StrCat("[::]:", server_->port())), IsRefused("wildcard address"));
}

TEST_F(OwnAddressTest, ThisMachineAloneWillDoOnlyIfTheControllerIsHere) {
  // 192.0.2.0/24 is for documentation: no machine has it.
  EXPECT_THAT(Check(server_->address(), "192.0.2.77:7400"), IsRefused("192.0.2.77:7400"));
  EXPECT_THAT(Check(server_->address(), kUnresolvable), IsOk());
}

TEST_F(OwnAddressTest, ANameThatLeadsNowhereIsRefused) {
  EXPECT_THAT(Check(kUnresolvable), IsRefused("cannot be resolved"));
}

TEST_F(OwnAddressTest, AnotherServersAddressIsRefused) {
  ASSERT_OK_AND_ASSIGN(const auto other, GrpcServer::Start("127.0.0.1:0", {}));
  EXPECT_THAT(Check(other->address()), IsRefused("a different server responds"));
}

TEST_F(OwnAddressTest, AnInterfaceOnWhichItDoesNotListenIsRefused) {
  EXPECT_THAT(Check(absl::StrCat("127.0.0.2:", server_->port())), IsRefused("nothing responds"));
}

TEST_F(OwnAddressTest, SilenceOfAnotherMachineMayBePortMapping) {
  const std::vector<OwnedDescriptor> silent = ListenOnTcp("127.0.0.1:0");
  ASSERT_EQ(silent.size(), 1u);
  const int port = LocalEndpointOf(silent.front().get()).value_or(TcpEndpoint()).port;
  EXPECT_THAT(Check(absl::StrCat("127.0.0.1:", port)), IsOk());
}

// In a new process, whose network namespace has only loopback: nothing leaves it.
void CheckAnAddressWithoutARoute() {
  CHECK(testing::EnterLoopbackNamespace());
  const auto server = GrpcServer::Start("127.0.0.1:7400", {}).value();
  _exit(CheckOwnAddress(*server, {"192.0.2.77:7400", kRemedy, {}}).ok() ? 0 : 1);
}

TEST(OwnAddressInANamespaceTest, NoRouteToAnotherMachineMayBePortMapping) {
  if (!testing::MayCreateNetworkNamespace()) GTEST_SKIP() << "needs a network namespace";
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(CheckAnAddressWithoutARoute(), ::testing::ExitedWithCode(0), "own_address_silent");
}

}  // namespace
}  // namespace ballast
