// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/admin/access_keys.h"
#include "client/client_parts.h"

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
};

// The cluster's webhooks: one small object each (docs/internals/formats/event_queue.md). If the cluster has a
// sealing key, the secrets are encrypted with it before they leave this process.
//
// Concurrency: thread-safe. Failure: the client's, and DATA_LOSS for a record that cannot be read.
class Webhooks {
 public:
  static constexpr size_t kCountMax = 32;

  explicit Webhooks(client::Client& client) : client_(client), keys_(client) {}

  // ALREADY_EXISTS unless `replace`; INVALID_ARGUMENT for the name, or if there are too many.
  absl::Status Add(const Webhook& webhook, bool replace);
  // Sorted.
  absl::StatusOr<std::vector<std::string>> Names();
  // Without its secrets. These three fail with OBJECT_NOT_FOUND if there is no such webhook.
  absl::StatusOr<Webhook> Describe(const std::string& name) { return Read(name, false); }
  absl::StatusOr<Webhook> Open(const std::string& name) { return Read(name, true); }
  absl::Status Remove(const std::string& name);

 private:
  absl::StatusOr<Webhook> Read(const std::string& name, bool with_secrets);

  client::Client& client_;
  client::AccessKeys keys_;  // for the sealing key
};

}  // namespace ballast::s3
