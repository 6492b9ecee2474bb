// SPDX-License-Identifier: Apache-2.0
#include "catalog/config/integration_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "catalog/config/minio_config.h"

namespace ballast::s3::config {
namespace {

using testing::HasSubstr;

std::string PemBlock(const std::string& label) {
  return "-----BEGIN " + label + "-----\nYQ==\n-----END " + label + "-----\n";
}

std::string VaultRefusal(const Values& stored, const Values& variables, const Values& given) {
  const Settings before = {{kVault, stored}};
  const Settings after = PutValues(before, kVault, given, /*replace=*/false).value();
  return std::string(
      CheckCallersChange(before, after, {{kVault, variables}}, kVault, given).message());
}

TEST(IntegrationRulesTest, ASecretDoesNotFollowANewRecipient) {
  const Values stored = {{"endpoint", "a"}, {"token", "t"}};
  EXPECT_EQ(VaultRefusal(stored, {}, {{"endpoint", "a"}, {"tls_skip_verify", "false"}}), "");
  EXPECT_EQ(VaultRefusal(stored, {}, {{"endpoint", "b"}, {"token", "t"}}), "");
  EXPECT_EQ(VaultRefusal(stored, {}, {{"endpoint", "b"}, {"token", ""}}), "");
  for (const auto& change :
       Values{{"endpoint", "b"}, {"tls_skip_verify", "on"}, {"tls_ca", PemBlock("CERTIFICATE")}}) {
    EXPECT_THAT(VaultRefusal(stored, {}, {change}), HasSubstr("token must be given again"));
  }
  EXPECT_THAT(VaultRefusal({{"token", "t"}}, {}, {{"endpoint", "b"}}), HasSubstr("given again"));
  for (const char* key : {"token", "token_file", "kubernetes_role"}) {
    EXPECT_THAT(VaultRefusal({}, {{key, "v"}}, {{"endpoint", "b"}, {"token", "t"}}),
                HasSubstr("must be set as MINIO_KMS_VAULT_ENDPOINT"));
  }
}

TEST(IntegrationRulesTest, TheLoginsOfTwoNodesAreNotMixed) {
  const Settings earlier = {{kVault, {{"endpoint", "a"}, {"token", "t"}}}};
  const Settings later = {{kVault, {{"endpoint", "a"}, {"approle_id", "r"}}}};
  EXPECT_EQ(MergeVariables(earlier, later), later);
  EXPECT_EQ(MergeVariables(earlier, {}), earlier);
}

TEST(IntegrationRulesTest, NoCallerNamesAFile) {
  for (const char* key : {"token_file", "kubernetes_role", "capath", "tls_ca"})
    EXPECT_THAT(VaultRefusal({}, {}, {{key, "file"}}), HasSubstr(VariableOf(kVault, key)));
}

TEST(IntegrationRulesTest, ACombinedPemIsSplitAndSurvivesAnExport) {
  const std::string both = PemBlock("EC PRIVATE KEY") + "text\r\n" + PemBlock("CERTIFICATE");
  const Settings settings =
      PutValues({}, kKafka, {{"client_tls_cert", both}, {"client_tls_key", both}}, false).value();
  EXPECT_EQ(ValueOf(settings, kKafka, "client_tls_cert"), PemBlock("CERTIFICATE"));
  EXPECT_EQ(ValueOf(settings, kKafka, "client_tls_key"), PemBlock("EC PRIVATE KEY"));
  EXPECT_EQ(SetLines({}, FormatLines(settings, {}, "", true).value()).value(), settings);
  EXPECT_THAT(FormatLines(settings, {}, "", false).value(), testing::Not(HasSubstr("PRIVATE")));
}

TEST(IntegrationRulesTest, AShownAddressHasNoCredentials) {
  for (const auto& [url, shown] : Values{{"amqp://u:p@ss@h:1/v?p", "amqp://h:1"},
                                         {"amqp://u:p/ss@h", "amqp://"},
                                         {"amqp://h", "amqp://h"},
                                         {"u:p@h", ""}}) {
    EXPECT_EQ(ShownAddress({{kAmqp, {{"url", url}}}}, kAmqp), shown);
  }
}

TEST(IntegrationRulesTest, ReadsTheIrregularNamesOfMinio) {
  EXPECT_EQ(SettingsOfVariables({{"MINIO_NOTIFY_KAFKA_PRODUCER_COMPRESSION_CODEC_a", "lz4"},
                                 {"MINIO_NOTIFY_KAFKA_TLS_CLIENT_AUTH_a", "0"},
                                 {"MINIO_IDENTITY_LDAP_SERVER_ADDR_a", "h"},
                                 {"MINIO_KMS_VAULT_APPROLE_SECRET", "s"}}),
            Normalize({{"notify_kafka:a", {{"compression_codec", "lz4"}}},
                       {kVault, {{"auth_approle_secret", "s"}}}}));
  EXPECT_THAT(IntegrationsInUse(SetLines({}, "kms_vault endpoint= auth_type=approle").value()),
              testing::IsEmpty());
}

}  // namespace
}  // namespace ballast::s3::config
