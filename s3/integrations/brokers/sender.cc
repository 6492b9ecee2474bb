// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/brokers/sender.h"

#include <sys/socket.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "s3/integrations/brokers/amqp_session.h"
#include "s3/integrations/brokers/kafka_producer.h"

namespace ballast::s3::brokers {
namespace {

class KafkaSender final : public BrokerSender {
 public:
  explicit KafkaSender(Kafka settings) : settings_(std::move(settings)) {}

  std::vector<absl::Status> Send(absl::Span<const BrokerMessage> messages, absl::Duration timeout,
                                 client::Cancellation& stop) override {
    const Deadline deadline(timeout, &stop);
    if (unbatched_ && unbatched_->passed()) {
      unbatched_.reset();
      producer_.reset();
    }
    const absl::Status started =
        producer_ ? absl::OkStatus() : producer_.emplace(settings_).Start(/*batches=*/!unbatched_);
    if (!started.ok()) {
      producer_.reset();
      return std::vector<absl::Status>(messages.size(), started);
    }
    std::vector<absl::Status> outcomes = producer_->Publish(messages, deadline);
    for (const absl::Status& outcome : outcomes) {
      if (!outcome.ok()) producer_.reset();
      // The broker refuses a whole batch for its size, or for one of its messages.
      if (absl::IsInvalidArgument(outcome)) unbatched_.emplace(absl::Minutes(1), nullptr);
    }
    return outcomes;
  }

 private:
  const Kafka settings_;
  std::optional<KafkaProducer> producer_;  // holds no message between calls
  std::optional<Deadline> unbatched_;      // until when each message is its own batch
};

class AmqpSender final : public BrokerSender {
 public:
  explicit AmqpSender(Amqp settings) : settings_(std::move(settings)) {}

  std::vector<absl::Status> Send(absl::Span<const BrokerMessage> messages, absl::Duration timeout,
                                 client::Cancellation& stop) override {
    const Deadline deadline(timeout, &stop);
    const absl::Status opened = connection_ && connection_->IsUsable()
                                    ? absl::OkStatus()
                                    : connection_.emplace(settings_).Open(deadline);
    std::vector<absl::Status> outcomes = opened.ok()
                                             ? connection_->Publish(messages, deadline)
                                             : std::vector<absl::Status>(messages.size(), opened);
    if (!connection_->IsUsable()) connection_.reset();
    return outcomes;
  }

 private:
  const Amqp settings_;
  std::optional<AmqpConnection> connection_;  // holds no message between calls
};

}  // namespace

absl::StatusOr<std::unique_ptr<BrokerSender>> MakeSender(const config::Settings& settings,
                                                         const std::string& entry,
                                                         const std::string& authorities) {
  ASSIGN_OR_RETURN(const Broker broker, SettingsOf(settings, entry, authorities));
  if (const auto* kafka = std::get_if<Kafka>(&broker)) return std::make_unique<KafkaSender>(*kafka);
  return std::make_unique<AmqpSender>(std::get<Amqp>(broker));
}

std::string AddressOf(const config::Settings& settings, const std::string& entry) {
  const absl::StatusOr<Broker> broker = SettingsOf(settings, entry, "");
  return broker.ok() ? OriginOf(*broker) : "";
}

namespace {

constexpr absl::Duration kProbeTimeout = absl::Seconds(5);

std::string ConnectedTo(const std::string& address, const Tls& tls) {
  if (!tls.enabled) return absl::StrCat("connected to ", address, " without TLS");
  return absl::StrCat("connected to ", address, " with TLS; the certificate was ",
                      tls.skip_verify ? "not verified" : "verified");
}

absl::StatusOr<std::vector<std::string>> Verify(const Kafka& kafka, const Deadline& deadline) {
  KafkaProducer producer(kafka);
  RETURN_IF_ERROR(producer.Start(/*batches=*/true, /*creates_topic=*/false));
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

bool Deadline::passed() const {
  return RealClock().SteadyNow() >= end_ || (cancel_ != nullptr && cancel_->cancelled());
}

int Deadline::WaitMs(absl::Duration at_most) const {
  const absl::Duration left = end_ - RealClock().SteadyNow();
  return static_cast<int>(
      absl::ToInt64Milliseconds(std::clamp(left, absl::Milliseconds(1), at_most)));
}

void DiscardUnsentAtClose(int socket, bool discard) {
  const linger option{.l_onoff = discard ? 1 : 0, .l_linger = 0};
  ::setsockopt(socket, SOL_SOCKET, SO_LINGER, &option, sizeof(option));
}

}  // namespace ballast::s3::brokers
