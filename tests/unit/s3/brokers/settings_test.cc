// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/brokers/settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ballast::s3::brokers {
namespace {

absl::StatusOr<Broker> Parse(const std::string& entry, config::Values values) {
  values.insert({{"brokers", "h"}, {"topic", "t"}, {"url", "amqp://h"}, {"exchange", "e"}});
  return SettingsOf({{entry, values}}, entry, "stored");
}

TEST(BrokerSettingsTest, DecodesTheUrlAndShowsNoCredentials) {
  const Broker broker =
      Parse(config::kAmqp, {{"url", "amqps://a%40b:p+:@%2F@[::1]/%2Fv?heartbeat=5"}}).value();
  const Amqp& amqp = std::get<Amqp>(broker);
  EXPECT_EQ(amqp.user, "a@b");
  EXPECT_EQ(amqp.password, "p+:@/");
  EXPECT_EQ(amqp.virtual_host, "/v");
  EXPECT_EQ(amqp.tls.authorities, "stored");
  EXPECT_EQ(OriginOf(broker), "amqps://[::1]:5671");
  EXPECT_EQ(OriginOf(Parse(config::kKafka, {{"brokers", "a, b:1,"}}).value()),
            "kafka://a:9092,b:1");
}

TEST(BrokerSettingsTest, MinioDefaultsLoseNoEvent) {
  const Amqp amqp = std::get<Amqp>(
      Parse(config::kAmqp, {{"url", "amqp://h/"}, {"mandatory", "off"}, {"delivery_mode", "0"}})
          .value());
  EXPECT_TRUE(amqp.mandatory && amqp.persistent);
  EXPECT_EQ(amqp.virtual_host, "/");
}

TEST(BrokerSettingsTest, ErrorsNameTheKeyButNotTheValue) {
  const std::string cases[][3] = {{config::kAmqp, "url", "http://u:secret@h"},
                                  {config::kAmqp, "url", "amqp://u:12/secret@h"},
                                  {config::kAmqp, "url", "amqp://u:secret%@h"},
                                  {config::kAmqp, "url", "amqp://u:secret"},
                                  {config::kAmqp, "exchange", ""},
                                  {config::kAmqp, "routing_key", std::string(256, 'k')},
                                  {config::kAmqp, "delivery_mode", "3"},
                                  {config::kKafka, "brokers", "h:65536"},
                                  {config::kKafka, "brokers", "u:secret@h:1"},
                                  {config::kKafka, "topic", "a secret"},
                                  {config::kKafka, "tls", "secret"},
                                  {config::kKafka, "sasl", "on"},
                                  {config::kKafka, "compression_codec", "secret"}};
  for (const auto& [entry, key, value] : cases) {
    EXPECT_THAT(std::string(Parse(entry, {{key, value}}).status().message()),
                testing::AllOf(testing::StartsWith(entry + ": " + key),
                               testing::Not(testing::HasSubstr("secret"))))
        << value;
  }
}

}  // namespace
}  // namespace ballast::s3::brokers
