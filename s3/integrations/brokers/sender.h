// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "catalog/config/minio_config.h"
#include "catalog/config/webhooks.h"
#include "client/public/cancellation.h"
#include "common/env/clock.h"
#include "s3/integrations/brokers/settings.h"

namespace ballast::s3::brokers {

// The sender of a notify_kafka or notify_amqp entry. It does not connect yet. Fails as SettingsOf.
absl::StatusOr<std::unique_ptr<BrokerSender>> MakeSender(const config::Settings& settings,
                                                         const std::string& entry,
                                                         const std::string& authorities);

// The entry's address without secrets; empty if the entry is invalid.
std::string AddressOf(const config::Settings& settings, const std::string& entry);

// Connects and logs in as a sender does, looks up the topic or declares the exchange, and returns
// what was verified. It publishes nothing. The error names the cause and the key to change, but no
// secret. `cancel` may be null. A dry run only looks up the exchange.
absl::StatusOr<std::vector<std::string>> Probe(const Broker& broker, client::Cancellation* cancel,
                                               bool dry_run);

// What the connections to both kinds of broker share.

// When a call gives up. `cancel` may be null.
class Deadline {
 public:
  Deadline(absl::Duration timeout, const client::Cancellation* cancel)
      : end_(RealClock().SteadyNow() + timeout), cancel_(cancel) {}

  bool passed() const;
  // How long to block before asking again.
  int WaitMs(absl::Duration at_most = absl::Milliseconds(50)) const;

 private:
  SteadyTime end_;
  const client::Cancellation* cancel_;
};

// Without this, the kernel keeps sending after a close or a crash, and an old event could arrive
// after a newer one of its key.
void DiscardUnsentAtClose(int socket, bool discard);

}  // namespace ballast::s3::brokers
