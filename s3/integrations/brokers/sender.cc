// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/brokers/sender.h"

#include <librdkafka/rdkafka.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <thread>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/protocol/curl_handles.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/optional_thread.h"
#include "common/env/sockets/local_socket.h"
#include "s3/integrations/brokers/amqp_session.h"

namespace ballast::s3::brokers {
namespace {

// What the callbacks write. Only those for sockets run on the library's threads.
struct KafkaReports {
  std::vector<std::optional<rd_kafka_resp_err_t>> deliveries;
  size_t outstanding = 0;
  rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;  // of a connection
  std::string detail;
  std::optional<SteadyTime> all_down_since;
  std::atomic<int> sockets{0};
  client::Cancellation destroyed;
};

// The library tries a host's next address within a second.
constexpr absl::Duration kNextAddressWait = absl::Milliseconds(1500);
constexpr absl::Duration kTopicCreationWait = absl::Seconds(2);
constexpr absl::Duration kDestroyWait = absl::Seconds(1);

KafkaReports& ReportsOf(void* opaque) { return *static_cast<KafkaReports*>(opaque); }

bool IsRefusal(rd_kafka_resp_err_t error) {
  return error == RD_KAFKA_RESP_ERR__AUTHENTICATION || error == RD_KAFKA_RESP_ERR__SSL;
}

void OnDelivery(rd_kafka_t* /*handle*/, const rd_kafka_message_t* message, void* opaque) {
  *static_cast<std::optional<rd_kafka_resp_err_t>*>(message->_private) = message->err;
  --ReportsOf(opaque).outstanding;
}

void OnError(rd_kafka_t* /*handle*/, int error, const char* detail, void* opaque) {
  KafkaReports& reports = ReportsOf(opaque);
  if (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) {
    if (!reports.all_down_since) reports.all_down_since = RealClock().SteadyNow();
  } else if (!IsRefusal(reports.error)) {
    reports.error = static_cast<rd_kafka_resp_err_t>(error);
    const absl::string_view text = detail;
    reports.detail = PrintableText(text.substr(0, text.find(" (after ")));
  }
}

int OpenSocket(int domain, int type, int protocol, void* opaque) {
  const int socket = ::socket(domain, type | SOCK_CLOEXEC, protocol);
  if (socket < 0) return socket;
  DiscardUnsentAtClose(socket, /*discard=*/true);
  ++ReportsOf(opaque).sockets;
  return socket;
}

int CloseSocket(int socket, void* opaque) {
  --ReportsOf(opaque).sockets;
  return ::close(socket);
}

// Idempotence is off, because it needs a further right on older brokers, and a key has only one
// message in flight. Empty values are not set.
config::Values PropertiesOf(const Kafka& kafka, bool batches) {
  const Tls& tls = kafka.tls;
  return {
      {"bootstrap.servers", kafka.brokers},
      {"client.id", "ballast"},
      {"acks", "all"},
      {"enable.idempotence", "false"},
      {"retries", "3"},          // few, so that the cause is reported instead of a timeout
      {"partitioner", "fnv1a"},  // as in MinIO, so keys keep their partitions
      {"batch.num.messages", batches ? "" : "1"},
      {"batch.size", "262144"},
      {"compression.codec", kafka.compression},
      {"compression.level", absl::StrCat(kafka.compression_level)},
      {"socket.nagle.disable", "true"},
      {"topic.metadata.propagation.max.ms",
       absl::StrCat(absl::ToInt64Milliseconds(kTopicCreationWait))},
      {"security.protocol", absl::StrCat(kafka.sasl_mechanism.empty() ? "" : "sasl_",
                                         tls.enabled ? "ssl" : "plaintext")},
      {"sasl.mechanisms", kafka.sasl_mechanism},
      {"sasl.username", kafka.user},
      {"sasl.password", kafka.password},
      {"enable.ssl.certificate.verification", tls.skip_verify ? "false" : "true"},
      {"ssl.endpoint.identification.algorithm", tls.skip_verify ? "none" : "https"},
      {"ssl.ca.pem", tls.enabled && !tls.skip_verify ? WithSystemAuthorities(tls.authorities) : ""},
      {"ssl.key.pem", tls.private_key},
  };
}

absl::Status TopicStatus(rd_kafka_resp_err_t error, const std::string& topic) {
  switch (error) {
    case RD_KAFKA_RESP_ERR_NO_ERROR:
      return absl::OkStatus();
    case RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC:
    case RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART:
      return absl::UnavailableError(
          absl::StrCat("the topic '", topic, "' does not exist; create it, or check topic"));
    case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED:
      return absl::UnavailableError(absl::StrCat("no right to write to the topic '", topic,
                                                 "'; check its ACLs and sasl_username"));
    case RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE:
    case RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE:
      return absl::InvalidArgumentError(absl::StrCat(
          "the event is too large; raise max.message.bytes of the topic '", topic, "'"));
    case RD_KAFKA_RESP_ERR_INVALID_RECORD:
      return absl::InvalidArgumentError(rd_kafka_err2str(error));
    default:
      return absl::UnavailableError(absl::StrCat("topic '", topic, "': ", rd_kafka_err2str(error)));
  }
}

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
  rd_kafka_t* handle_ = nullptr;
  rd_kafka_topic_t* topic_ = nullptr;
};

KafkaProducer::KafkaProducer(Kafka settings)
    : settings_(std::move(settings)), reports_(std::make_shared<KafkaReports>()) {}

KafkaProducer::~KafkaProducer() {
  if (handle_ == nullptr) return;
  rd_kafka_purge(
      handle_, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT | RD_KAFKA_PURGE_F_NON_BLOCKING);
  if (topic_ != nullptr) rd_kafka_topic_destroy(topic_);
  // The library joins its threads, one of which may hang in a name lookup.
  const auto destroy = [handle = handle_, reports = reports_] {
    rd_kafka_destroy(handle);
    reports->destroyed.Cancel();
  };
  std::vector<std::thread> threads;
  if (!TryStartThread(threads, destroy)) {
    destroy();
  } else if (reports_->destroyed.WaitFor(kDestroyWait)) {
    threads.front().join();
  } else {
    threads.front().detach();
  }
}

absl::Status KafkaProducer::Start(bool batches, bool creates_topic) {
  config::Values properties = PropertiesOf(settings_, batches);
  if (!creates_topic) properties["allow.auto.create.topics"] = "false";
  // Before 2.8, the library sends intermediate certificates only from a file.
  const std::string& chain = settings_.tls.certificate;
  const OwnedDescriptor file(chain.empty() ? -1 : ::memfd_create("certificate", MFD_CLOEXEC));
  if (!chain.empty()) {
    if (::write(file.get(), chain.data(), chain.size()) != std::ssize(chain)) {
      return absl::UnavailableError("cannot pass client_tls_cert to librdkafka");
    }
    properties["ssl.certificate.location"] = absl::StrCat("/proc/self/fd/", file.get());
  }
  rd_kafka_conf_t* const conf = rd_kafka_conf_new();
  char error[512] = {};
  for (const auto& [name, value] : properties) {
    if (!value.empty() && rd_kafka_conf_set(conf, name.c_str(), value.c_str(), error,
                                            sizeof(error)) != RD_KAFKA_CONF_OK) {
      rd_kafka_conf_destroy(conf);
      return absl::UnavailableError(absl::StrCat("librdkafka does not support this ", name));
    }
  }
  rd_kafka_conf_set_opaque(conf, reports_.get());
  rd_kafka_conf_set_log_cb(conf, [](const rd_kafka_t*, int, const char*, const char*) {});
  rd_kafka_conf_set_error_cb(conf, &OnError);
  rd_kafka_conf_set_dr_msg_cb(conf, &OnDelivery);
  rd_kafka_conf_set_socket_cb(conf, &OpenSocket);
  rd_kafka_conf_set_closesocket_cb(conf, &CloseSocket);
  handle_ = rd_kafka_new(RD_KAFKA_PRODUCER, conf, error, sizeof(error));
  if (handle_ == nullptr) {
    rd_kafka_conf_destroy(conf);
    return absl::UnavailableError(absl::StrCat(
        "cannot start a producer",
        settings_.tls.private_key.empty() ? "" : "; check client_tls_cert and client_tls_key", " (",
        PrintableText(error), ")"));
  }
  topic_ = rd_kafka_topic_new(handle_, settings_.topic.c_str(), nullptr);
  return topic_ != nullptr ? absl::OkStatus()
                           : absl::UnavailableError("librdkafka refuses the topic's name");
}

bool KafkaProducer::GivesUp(const Deadline& deadline) const {
  if (deadline.passed()) return true;
  if (!reports_->all_down_since || reports_->sockets > 0) return false;
  return IsRefusal(reports_->error) ||
         RealClock().SteadyNow() - *reports_->all_down_since >= kNextAddressWait;
}

absl::Status KafkaProducer::ConnectionFailure() const {
  const std::string& detail = reports_->detail;
  absl::string_view cause = "the connection was closed; check brokers, tls and sasl";
  if (reports_->error == RD_KAFKA_RESP_ERR__RESOLVE) {
    cause = "name lookup failed; check brokers and the broker's advertised.listeners";
  } else if (reports_->error == RD_KAFKA_RESP_ERR__AUTHENTICATION) {
    cause =
        "the broker refused the credentials; check sasl_username, sasl_password and sasl_mechanism";
  } else if (absl::StrContains(detail, "certificate verify failed")) {
    return absl::UnavailableError(absl::StrCat(
        "cannot verify the broker's certificate; check the host in brokers, and tls_ca (",
        detail.substr(0, detail.find(": ")), ")"));
  } else if (reports_->error == RD_KAFKA_RESP_ERR__SSL || absl::StrContains(detail, "alert")) {
    cause = "the TLS handshake failed; check tls and client_tls_cert";
  } else if (absl::StrContains(detail, "onnect to")) {
    cause = "cannot connect; check brokers and the broker's advertised.listeners";
  } else if (detail.empty() && !reports_->all_down_since) {
    cause = "timeout: no response from the leader of a partition";
  }
  return absl::UnavailableError(
      absl::StrCat(cause, " (", detail.empty() ? settings_.brokers : detail, ")"));
}

std::vector<absl::Status> KafkaProducer::Publish(absl::Span<const BrokerMessage> messages,
                                                 const Deadline& deadline) {
  KafkaReports& reports = *reports_;
  reports.deliveries.assign(messages.size(), std::nullopt);
  reports.error = RD_KAFKA_RESP_ERR_NO_ERROR;
  reports.detail.clear();
  reports.all_down_since.reset();
  for (size_t i = 0; i < messages.size(); ++i) {
    const BrokerMessage& message = messages[i];
    if (rd_kafka_produce(topic_, RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY,
                         const_cast<char*>(message.body.data()), message.body.size(),
                         message.key.data(), message.key.size(), &reports.deliveries[i]) == 0) {
      ++reports.outstanding;
    } else {
      reports.deliveries[i] = rd_kafka_last_error();
    }
  }
  // Unlike a poll, a flush does not wait for batches to fill.
  while (reports.outstanding > 0 && !GivesUp(deadline)) rd_kafka_flush(handle_, deadline.WaitMs());
  std::vector<absl::Status> outcomes;
  outcomes.reserve(messages.size());
  for (const auto& delivery : reports.deliveries) {
    outcomes.push_back(delivery ? TopicStatus(*delivery, settings_.topic) : ConnectionFailure());
  }
  return outcomes;
}

absl::StatusOr<int> KafkaProducer::LookUpTopic(const Deadline& deadline) {
  std::optional<Deadline> creation;  // a broker may create the topic because of this request
  absl::Status found;
  for (int attempt = 1; !GivesUp(deadline) && !(creation && creation->passed()); ++attempt) {
    const rd_kafka_metadata_t* metadata = nullptr;
    const int wait_ms = deadline.WaitMs(attempt * absl::Milliseconds(250));
    if (rd_kafka_metadata(handle_, 0, topic_, &metadata, wait_ms) == RD_KAFKA_RESP_ERR_NO_ERROR) {
      const bool listed = metadata->topic_cnt == 1;
      const auto error = listed ? metadata->topics[0].err : RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC;
      const int partitions = listed ? metadata->topics[0].partition_cnt : 0;
      rd_kafka_metadata_destroy(metadata);
      found = TopicStatus(error, settings_.topic);
      if (found.ok()) return partitions;
      if (error == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED) break;
      if (!creation) creation.emplace(kTopicCreationWait, nullptr);
    }
    rd_kafka_poll(handle_, deadline.WaitMs(absl::Milliseconds(200)));
  }
  return found.ok() ? ConnectionFailure() : found;
}

absl::Status KafkaProducer::ReachLeaders(int partitions, const Deadline& deadline) {
  for (int attempt = 1; !GivesUp(deadline); ++attempt) {
    rd_kafka_topic_partition_list_t* const list = rd_kafka_topic_partition_list_new(partitions);
    for (int i = 0; i < partitions; ++i) {
      rd_kafka_topic_partition_list_add(list, settings_.topic.c_str(), i)->offset =
          RD_KAFKA_OFFSET_END;
    }
    const rd_kafka_resp_err_t error = rd_kafka_offsets_for_times(
        handle_, list, deadline.WaitMs(attempt * absl::Milliseconds(500)));
    rd_kafka_topic_partition_list_destroy(list);
    // Higher codes are responses of a broker.
    if (error > RD_KAFKA_RESP_ERR__END) return absl::OkStatus();
    rd_kafka_poll(handle_, deadline.WaitMs());
  }
  return ConnectionFailure();
}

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
