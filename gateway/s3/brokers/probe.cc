// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/brokers/probe.h"

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/s3/brokers/amqp_connection.h"
#include "gateway/s3/brokers/kafka_producer.h"

namespace ballast::s3::brokers {
namespace {

constexpr absl::Duration kProbeTimeout = absl::Seconds(5);

std::string ConnectedTo(const std::string& address, const Tls& tls) {
  if (!tls.enabled) return absl::StrCat("connected to ", address, " without TLS");
  return absl::StrCat("connected to ", address, " with TLS; the certificate was ",
                      tls.skip_verify ? "not verified" : "verified");
}

absl::StatusOr<std::vector<std::string>> Verify(const Kafka& kafka, const Deadline& deadline) {
  KafkaProducer producer(kafka);
  RETURN_IF_ERROR(producer.Start(/*batches=*/true));
  ASSIGN_OR_RETURN(const int partitions, producer.LookUpTopic(deadline));
  RETURN_IF_ERROR(producer.ReachLeaders(partitions, deadline));
  std::vector<std::string> verified = {ConnectedTo(kafka.brokers, kafka.tls)};
  if (!kafka.sasl_mechanism.empty()) verified.push_back("logged in with " + kafka.sasl_mechanism);
  verified.push_back(absl::StrCat("found the topic '", kafka.topic, "' with ", partitions,
                                  partitions == 1 ? " partition" : " partitions"));
  return verified;
}

absl::StatusOr<std::vector<std::string>> Verify(const Amqp& amqp, const Deadline& deadline,
                                                bool dry_run) {
  AmqpConnection connection(amqp, dry_run);
  RETURN_IF_ERROR(connection.Open(deadline));
  std::vector<std::string> verified = {
      ConnectedTo(amqp.address, amqp.tls),
      absl::StrCat("logged in to the virtual host '", PrintableText(amqp.virtual_host), "'")};
  if (dry_run && connection.exchange_was_missing()) {
    verified.push_back(absl::StrCat(
        "the exchange '", PrintableText(amqp.exchange),
        "' does not exist yet; exchange_type and the right to create it were not tested"));
  } else if (!amqp.exchange.empty()) {
    verified.push_back(absl::StrCat(connection.exchange_was_missing() ? "created" : "found",
                                    " the exchange '", PrintableText(amqp.exchange), "'"));
  }
  return verified;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> Probe(const Broker& broker, client::Cancellation* cancel,
                                               bool dry_run) {
  const Deadline deadline(kProbeTimeout, cancel);
  if (const auto* const amqp = std::get_if<Amqp>(&broker)) return Verify(*amqp, deadline, dry_run);
  return Verify(std::get<Kafka>(broker), deadline);
}

}  // namespace ballast::s3::brokers
