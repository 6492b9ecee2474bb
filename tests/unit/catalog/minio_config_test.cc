// SPDX-License-Identifier: Apache-2.0
#include "catalog/config/minio_config.h"

#include "absl/strings/str_cat.h"
#include "catalog/documents/notification_rules.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace ballast::s3::config {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

TEST(MinioConfigTest, LinesAndVariablesMeanTheSame) {
  EXPECT_EQ(
      SetLines({}, "notify_webhook:a_B auth_token=Basic eA== endpoint='http://h?a=b'").value(),
      SettingsOfVariables({{"MINIO_NOTIFY_WEBHOOK_ENABLE_a_B", "on"},
                           {"MINIO_NOTIFY_WEBHOOK_ENDPOINT_a_B", "http://h?a=b"},
                           {"MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_a_B", "Basic eA=="},
                           {"MINIO_IDENTITY_OPENID_REDIRECT_URI_DYNAMIC", "on"},
                           {"MINIO_NOTIFY_NATS_ADDRESS", "h"}}));
}

TEST(MinioConfigTest, OnlyAnExportHasSecretsAndItCanBeImported) {
  const Settings settings = SetLines({}, R"(audit_webhook enable=off auth_token="hidden a=b"
      identity_ldap server_addr=h lookup_bind_password=hidden)")
                                .value();
  const Settings variables = SettingsOfVariables({{"MINIO_AUDIT_WEBHOOK_AUTH_TOKEN_x", "hidden"}});
  EXPECT_EQ(SetLines({}, FormatLines(settings, variables, "", true).value()).value(), settings);
  EXPECT_THAT(FormatLines(settings, variables, "", false).value(),
              testing::Not(HasSubstr("hidden")));
}

TEST(MinioConfigTest, ResetsKeysAndTargets) {
  const Settings settings =
      SetLines({}, "site name=a region=b\naudit_webhook:x endpoint=c").value();
  EXPECT_EQ(ResetLines(settings, "site name\naudit_webhook:x\napi").value(),
            SetLines({}, "site region=b").value());
  EXPECT_TRUE(absl::IsNotFound(ResetLines(settings, "audit_webhook:y").status()));
  EXPECT_FALSE(ResetLines(settings, "site regoin").ok());
}

TEST(MinioConfigTest, KeepsTheEventRulesThatCanBeDeliveredAndShowsTheOthers) {
  const auto rule = [](const char* type, const char* event, const char* more) {
    return absl::StrCat("<QueueConfiguration><Queue>arn:minio:sqs:eu:_:", type,
                        "</Queue><Event>s3:", event, "</Event>", more, "</QueueConfiguration>");
  };
  const AdoptedEventRules adopted = AdoptEventRules(absl::StrCat(
      "<NotificationConfiguration>", rule("nats", "ObjectCreated:*", ""),
      rule("webhook", "ObjectAccessed:*", ""),
      rule("webhook", "ObjectCreated:*", "<Event>s3:Replication:*</Event>"),
      rule("webhook", "ObjectCreated:Put",
           "<Filter><S3Key><FilterRule><Name>suffix</Name><Value>*.jpg</Value></FilterRule>"
           "</S3Key></Filter>"),
      "</NotificationConfiguration>"));
  EXPECT_THAT(adopted.dropped,
              ElementsAre(HasSubstr("nats s3:ObjectCreated:*"), HasSubstr("s3:Replication:*")));
  EXPECT_EQ(LoadNotifications(adopted.document, kAllEventTypes).value().subscriptions_size(), 3);
  const auto of_shards = LoadNotifications(adopted.document, kChangeEventTypes).value();
  ASSERT_EQ(of_shards.subscriptions_size(), 2);
  EXPECT_EQ(of_shards.subscriptions(1).suffix(), ".jpg");
}

}  // namespace
}  // namespace ballast::s3::config
