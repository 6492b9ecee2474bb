// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "catalog/config/webhooks.h"
#include "s3/integrations/brokers/sender.h"
#include "s3/integrations/brokers/settings.h"

struct rd_kafka_s;
struct rd_kafka_topic_s;

namespace ballast::s3::brokers {

struct KafkaReports;

// One producer of librdkafka, with acks=all. It logs nothing. The destructor discards all messages
// that it still holds.
//
// Concurrency: none.
class KafkaProducer {
 public:
  explicit KafkaProducer(Kafka settings);
  ~KafkaProducer();
  KafkaProducer(const KafkaProducer&) = delete;
  KafkaProducer& operator=(const KafkaProducer&) = delete;

  // Does not wait for the network. Without `batches`, the broker judges each message by itself.
  absl::Status Start(bool batches, bool creates_topic = true);
  // The outcome of each message, as in BrokerSender. Requires: it has started, and no earlier
  // message has failed.
  std::vector<absl::Status> Publish(absl::Span<const BrokerMessage> messages,
                                    const Deadline& deadline);

  // The number of the topic's partitions.
  absl::StatusOr<int> LookUpTopic(const Deadline& deadline);
  // Contacts the leader of each partition at the address that it advertises.
  absl::Status ReachLeaders(int partitions, const Deadline& deadline);

 private:
  bool GivesUp(const Deadline& deadline) const;
  absl::Status ConnectionFailure() const;

  const Kafka settings_;
  const std::shared_ptr<KafkaReports> reports_;  // outlives the library's threads
  rd_kafka_s* handle_ = nullptr;
  rd_kafka_topic_s* topic_ = nullptr;
};

}  // namespace ballast::s3::brokers
