// SPDX-License-Identifier: Apache-2.0
#include "catalog/policy/clients.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/rng.h"
#include "gtest/gtest.h"
#include "s3/http/forwarded.h"

namespace ballast::s3::iam {
namespace {

std::string Claimed(const std::vector<HeaderField>& headers, bool trusted = false) {
  Request request;
  request.headers = headers;
  request.from_trusted_proxy = trusted;
  const ClaimedClients clients = ClaimedClientsOf(request, 3);
  return absl::StrJoin(clients.addresses, " ") + (clients.plain ? " plain" : "");
}

TEST(ClientsTest, EveryHeaderThatMinioReadsNamesAClient) {
  EXPECT_EQ(Claimed({}), "");
  EXPECT_EQ(Claimed({{"x-forwarded-for", "10.0.0.1:80, ::1"}, {"x-real-ip", "10.0.0.1"}}),
            "10.0.0.1 ::1");
  EXPECT_EQ(Claimed({{"forwarded", R"(For="[::1]";proto=http, for="[::2]:80", for=_hidden)"}}),
            "::1 ::2 unknown plain");
  EXPECT_EQ(Claimed({{"x-forwarded-for", "::1,::2,::3,::4"}}), "::1 ::2 ::3");
  EXPECT_EQ(Claimed({{"x-forwarded-proto", "https"}, {"x-forwarded-scheme", "http"}}), " plain");
}

TEST(ClientsTest, OtherHeadersOfATrustedProxyCountOnlyWithoutTheStandardOnes) {
  EXPECT_EQ(Claimed({{"x-forwarded-for", "::1"}, {"x-real-ip", "::2"}}, /*trusted=*/true), "");
  EXPECT_EQ(Claimed({{"x-real-ip", "::2"}}, /*trusted=*/true), "::2");
}

class RandomClientsTest : public ::testing::TestWithParam<uint64_t> {
 protected:
  std::string Pick(const std::vector<std::string>& all) { return all[rng_.Below(all.size())]; }
  std::string Address() { return Pick({"10.0.0.1", "10.1.0.1", "192.0.2.1", "::1", "unknown"}); }

  std::shared_ptr<const Policy> RandomPolicy(absl::string_view bucket) {
    std::vector<std::string> statements;
    for (uint64_t count = rng_.Below(4); statements.size() < count;) {
      const std::string address = absl::StrCat(
          Pick({R"("IpAddress")", R"("NotIpAddress")", R"("IpAddressIfExists")"}),
          R"(: {"aws:SourceIp": ")", Pick({"10.0.0.0/8", "10.1.0.0/16", "0.0.0.0/0"}), "\"}");
      const std::string transport = Pick({R"("Bool": {"aws:SecureTransport": "true"})",
                                          R"("Bool": {"aws:SecureTransport": "false"})"});
      statements.push_back(absl::StrCat(
          R"({"Effect": ")", Pick({"Allow", "Allow", "Deny"}), R"(", "Resource": "*", )",
          bucket.empty() ? R"("Action": ["s3:*", "sts:*", "admin:*"])"
                         : R"("Action": "s3:*", "Principal": "*")",
          R"(, "Condition": {)", Pick({"", address, address, transport, address + "," + transport}),
          "}}"));
    }
    if (statements.empty()) return nullptr;
    return std::make_shared<Policy>(
        ParsePolicy(absl::StrCat(R"({"Statement": [)", absl::StrJoin(statements, ","), "]}"),
                    bucket)
            .value());
  }

  Rng rng_{GetParam()};
};

TEST_P(RandomClientsTest, ARequestGetsWhatItsConnectionAndAllItsClientsWouldGet) {
  for (int round = 0; round < 100; ++round) {
    Principal caller;
    caller.account = Pick({"", "alice", kStoreAccount});
    if (!caller.anonymous()) {
      caller.policy = RandomPolicy("");
      if (rng_.Below(3) == 0) caller.key_policy = RandomPolicy("");
      caller.minio_rules = !caller.is_store() && rng_.Below(2) == 0;
    }
    BucketAccess bucket;
    bucket.owner = Pick({"alice", "bob"});
    bucket.policy = RandomPolicy("b");
    const std::string action =
        Pick({"s3:GetObject", "s3:PutObjectAcl", "sts:AssumeRoleWithLDAPIdentity", "admin:Rewind"});
    const auto decide = [&](const Context& context) {
      if (IsAdminAction(action)) return EvaluateAdminOn(caller, action, "b", context);
      return Evaluate({.principal = caller,
                       .action = *FindAction(action),
                       .access = bucket,
                       .bucket = "b",
                       .context = context});
    };
    Context proxied = {{"aws:sourceip", {Address()}},
                       {"aws:securetransport", {Pick({"true", "false"})}}};
    bool allowed = decide(proxied).allowed;
    bool forbidden = decide(proxied).forbidden();
    proxied[kClientsSecureKey] = {Pick({"true", "false"})};
    for (uint64_t hops = 1 + rng_.Below(2); hops > 0; --hops) {
      const std::string& address = proxied[kClientAddressesKey].emplace_back(Address());
      const Decision direct = decide(
          {{"aws:sourceip", {address}}, {"aws:securetransport", proxied[kClientsSecureKey]}});
      allowed &= direct.allowed;
      forbidden |= direct.forbidden();
    }
    EXPECT_EQ(decide(proxied).allowed, allowed) << "round " << round;
    EXPECT_EQ(decide(proxied).forbidden(), forbidden) << "round " << round;
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomClientsTest, ::testing::Range<uint64_t>(1, 6));

}  // namespace
}  // namespace ballast::s3::iam
