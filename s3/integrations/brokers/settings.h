// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <variant>

#include "absl/status/statusor.h"
#include "catalog/config/minio_config.h"

// The entries notify_kafka and notify_amqp (docs/s3/notifications.md#kafka-and-amqp). Pure.

namespace ballast::s3::brokers {

struct Tls {
  bool enabled = false;
  bool skip_verify = false;
  std::string authorities = "";  // PEM, trusted in addition to the system's
  std::string certificate = "";  // PEM of the client's chain
  std::string private_key = "";  // PEM; set if and only if the certificate is

  bool operator==(const Tls&) const = default;
};

struct Kafka {
  std::string brokers = "";  // "HOST:PORT,HOST:PORT"
  std::string topic = "";
  Tls tls = {};
  std::string sasl_mechanism = "";  // its name in SASL; empty: no login
  std::string user = "";
  std::string password = "";
  std::string compression = "none";
  int compression_level = -1;  // -1: the codec's default

  bool operator==(const Kafka&) const = default;
};

struct Amqp {
  std::string address = "";  // "HOST:PORT"
  Tls tls = {};
  std::string user = "guest";
  std::string password = "guest";
  bool external_login = false;  // the client certificate names the user
  std::string virtual_host = "/";
  std::string exchange = "";  // empty: the routing key names a queue
  std::string exchange_type = "direct";
  bool durable = false;
  bool auto_deleted = false;
  std::string routing_key = "";
  bool mandatory = true;
  bool persistent = true;

  bool operator==(const Amqp&) const = default;
};

using Broker = std::variant<Kafka, Amqp>;

// INVALID_ARGUMENT names the entry and the key, and quotes no value.
absl::StatusOr<Broker> SettingsOf(const config::Settings& settings, const std::string& entry,
                                  const std::string& authorities);

// What may be shown: "kafka://HOST:PORT,HOST:PORT" or "amqp[s]://HOST:PORT".
std::string OriginOf(const Broker& broker);

}  // namespace ballast::s3::brokers
