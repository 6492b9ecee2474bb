// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "catalog/config/stored_config.h"
#include "catalog/records/sealed_records.h"
#include "client/client.h"
#include "client/public/cancellation.h"

namespace ballast::s3 {

// A receiver of bucket notifications.
struct Webhook {
  std::string name;
  std::string origin = "";        // "https://host:443": the part of the URL that may be shown
  bool aws_format = false;        // otherwise MinIO's variant of the record
  std::string certificates = "";  // PEM of the authorities to trust; empty: the system's
  // Secrets. They are set only by Webhooks::Open.
  std::string url = "";
  std::string token = "";

  // It belongs to the stored configuration or to variables, and also trusts the system's authorities.
  bool configured = false;
  bool bare_token = false;  // is sent without "Bearer"; not stored
  bool paused = false;      // it is no longer configured, and only keeps its undelivered events

  bool operator==(const Webhook&) const = default;
};

// The cluster's webhooks (catalog/FORMATS.md). Thread-safe. Failure: as SealedRecords.
class Webhooks {
 public:
  static constexpr size_t kCountMax = 32;

  explicit Webhooks(client::Client& client);

  // ALREADY_EXISTS unless `replace`; INVALID_ARGUMENT for the name, or if there are too many.
  absl::Status Add(const Webhook& webhook, bool replace);
  // Sorted.
  absl::StatusOr<std::vector<std::string>> Names() { return records_.Names(); }
  // Without its secrets. These three fail with OBJECT_NOT_FOUND if there is no such webhook.
  absl::StatusOr<Webhook> Describe(const std::string& name) { return Read(name, false); }
  absl::StatusOr<Webhook> Open(const std::string& name) { return Read(name, true); }
  absl::Status Remove(const std::string& name) { return records_.Remove(name); }

 private:
  absl::StatusOr<Webhook> Read(const std::string& name, bool with_secrets);

  SealedRecords records_;
};

// The brokers that receive events. They have no record but the stored configuration. Pure.

// The entries of those that are in use, with the nodes' variables.
config::Settings BrokerEntriesOf(const config::Stored& stored);

// Removes from a notification document the rules of all other brokers, which would queue events until
// writes are refused. Returns a printable line for each.
std::vector<std::string> RemoveRulesWithoutBroker(std::string& xml, const config::Stored& stored);

struct BrokerMessage {
  std::string key;         // "BUCKET/KEY", not URL-encoded
  std::string event_name;  // such as "s3:ObjectCreated:Put"
  std::string body;        // JSON
};

// Publishes events to one broker. It connects when it needs to, and keeps the connection between calls,
// which may be a minute apart.
//
// Concurrency: none.
class BrokerSender {
 public:
  virtual ~BrokerSender() = default;

  // Publishes all messages at once, and returns a status for each: OK only if the broker confirmed it.
  // INVALID_ARGUMENT and ABORTED mean that the broker works but refuses this message. No error names a secret.
  // It returns within `timeout`, and soon after `stop`. After that it sends none of them.
  // Requires: their order does not matter.
  virtual std::vector<absl::Status> Send(absl::Span<const BrokerMessage> messages,
                                         absl::Duration timeout, client::Cancellation& stop) = 0;
};

}  // namespace ballast::s3
