// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "absl/strings/match.h"
#include "catalog/keys/envelope.h"
#include "catalog/keys/vault/keys.h"
#include "catalog/keys/vault/settings.h"
#include "catalog/keys/vault/transit.h"

namespace ballast::s3::vault {
namespace {

absl::StatusOr<Settings> SettingsWith(const std::string& key, const std::string& value) {
  config::Settings all;
  all["kms_vault"] = {{"endpoint", "https://vault.test/"}, {"key_name", "k"}, {"token", "t"}};
  all["kms_vault"][key] = value;
  return SettingsOf(all, "kms_vault", "");
}

SteadyTime At(int seconds) { return SteadyTime() + absl::Seconds(seconds); }

TEST(VaultKeyErrorTest, AnInvalidEntryIsNoOutageOfTheStore) {
  Settings invalid;
  invalid.entry = "kms_vault";
  invalid.problem = "kms_vault: endpoint is missing";
  const absl::Status status = Transit(invalid).Decrypt("key", "label", "vault:v1:AA==").status();
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_EQ(AsKeyError(status), absl::FailedPreconditionError(invalid.problem));
}

TEST(VaultSettingsTest, HasDefaults) {
  const Settings settings = SettingsWith("extra_keys", "a, b").value();
  EXPECT_EQ(settings.endpoint, "https://vault.test");
  EXPECT_EQ(settings.mount, "transit");
  EXPECT_EQ(settings.cache_ttl, absl::Minutes(5));
  EXPECT_EQ(settings.KeyNames(), (std::vector<std::string>{"k", "a", "b"}));
  EXPECT_FALSE(settings.tls_skip_verify);
}

TEST(VaultSettingsTest, NamesTheInvalidKeyWithoutItsValue) {
  const config::Values invalid = {{"endpoint", "https://u:p@vault.test"},
                                  {"key_name", "a/b"},
                                  {"extra_keys", "a,b?"},
                                  {"mount", "a/../b"},
                                  {"namespace", "a\r\nb"},
                                  {"token", "a\nb"},
                                  {"auth_type", "cert"},
                                  {"auth_mount", "a//b"},
                                  {"cache_ttl", "0s"},
                                  {"decrypt_only", "maybe"}};
  for (const auto& [key, value] : invalid) {
    const absl::Status status = SettingsWith(key, value).status();
    EXPECT_TRUE(absl::StartsWith(status.message(), "kms_vault: " + key)) << key << status;
    EXPECT_FALSE(absl::StrContains(status.message(), value)) << status;
  }
  EXPECT_FALSE(SettingsWith("approle_id", "a second login").ok());
  EXPECT_FALSE(SettingsWith("token", "").ok());
}

TEST(VaultSettingsTest, NoOtherKeyReplacesTheDefaultOfAnInvalidEntry) {
  config::Settings all;
  all["kms_vault:b"] = {{"endpoint", "https://vault.test"}, {"key_name", "b"}, {"token", "t"}};
  const auto names = [&] { return Keys([&] { return EntriesOf(all, ""); }).Names(); };
  all["kms_vault:c"]["endpoint"] = "https://vault.test";
  EXPECT_EQ(names().value(), std::vector<std::string>{"b"});
  all["kms_vault:a"]["endpoint"] = "https://vault.test";
  EXPECT_TRUE(absl::IsFailedPrecondition(names().status()));
  all["kms_vault:a"]["key_name"] = "a";
  EXPECT_EQ(names().value(), (std::vector<std::string>{"a", "b"}));
}

TEST(VaultLeaseTest, AnOutageNeitherEndsNorExtendsIt) {
  Lease lease;
  ApplyResponse("w", crypto::Key::Random(), absl::Seconds(100), At(0), lease);
  EXPECT_EQ(lease.refresh_at, At(20));
  EXPECT_FALSE(lease.Answers("other", At(0)));
  ApplyResponse("w", absl::UnavailableError(""), absl::Seconds(100), At(50), lease);
  EXPECT_TRUE(lease.key.ok() && lease.Answers("w", At(99)));
  EXPECT_FALSE(lease.Answers("w", At(100)));
  ApplyResponse("w", absl::UnavailableError(""), absl::Seconds(100), At(100), lease);
  EXPECT_FALSE(lease.key.ok());
}

TEST(VaultLeaseTest, ARefusalEndsIt) {
  for (const auto& refusal : {absl::PermissionDeniedError(""), absl::FailedPreconditionError("")}) {
    Lease lease;
    ApplyResponse("w", crypto::Key::Random(), absl::Hours(1), At(0), lease);
    ApplyResponse("w", refusal, absl::Hours(1), At(1), lease);
    EXPECT_EQ(lease.key.status(), refusal);
  }
}

TEST(VaultGateTest, AllowsOnlyOneTrialDuringAnOutage) {
  Gate gate("kms_vault");
  const auto succeed = [] { return absl::OkStatus(); };
  const absl::Status sealed = absl::UnavailableError("sealed");
  gate.Report(sealed, absl::Hours(1));
  EXPECT_EQ(gate.Run(succeed), sealed);
  gate.Report(sealed, absl::ZeroDuration());
  const auto trial = [&] {
    EXPECT_EQ(gate.Run(succeed), sealed);
    return absl::OkStatus();
  };
  EXPECT_TRUE(gate.Run(trial).ok());
  EXPECT_TRUE(gate.Run(succeed).ok());
}

TEST(VaultReplyTest, OnlyVaultItselfRefuses) {
  for (const int status : {200, 307, 403, 404, 502}) {
    EXPECT_TRUE(absl::IsUnavailable(ParseReply(status, "<html>", {}).status()));
    EXPECT_TRUE(absl::IsUnavailable(ParseReply(status, "{}", {}).status()));
  }
  EXPECT_TRUE(absl::IsUnavailable(ParseReply(429, R"({"errors":[]})", {}).status()));
  EXPECT_EQ(ParseReply(400, R"({"errors":["bad\n\tid s3cret",1]})", {"s3cret"})->error,
            "bad id ***");
  EXPECT_EQ(ParseReply(200, R"({"data":7,"auth":{"client_token":"a\nb"}})", {})->token, "");
}

TEST(VaultRingTest, HasTheDocumentedForm) {
  const std::string text =
      "ballast key ring, format 1\nmaster vault b75d5bb1adf60bc7 ballast vault:v1:BASE64\n"
      "key ee8a543df422da19 1798250000000 AAAA\n";
  const crypto::WrappedRing ring = crypto::WrappedRing::Parse(text).value();
  EXPECT_EQ(ring.master_source, crypto::MasterKey::Source::kVault);
  EXPECT_EQ(ring.in_vault.transit_key, "ballast");
  EXPECT_EQ(ring.in_vault.wrapped, "vault:v1:BASE64");
  EXPECT_EQ(ring.Encode(), text);
}

}  // namespace
}  // namespace ballast::s3::vault
