// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/brokers/sender.h"

#include <optional>
#include <utility>
#include <vector>

#include "common/base/status_macros.h"
#include "gateway/s3/brokers/amqp_connection.h"
#include "gateway/s3/brokers/kafka_producer.h"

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

}  // namespace ballast::s3::brokers
