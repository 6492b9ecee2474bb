// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "catalog/protocol/curl_handles.h"
#include "s3/integrations/brokers/amqp_session.h"
#include "s3/integrations/brokers/transport.h"

namespace ballast::s3::brokers {

// Runs an AmqpSession over a socket, for which libcurl does the name lookup, TCP and TLS. Nothing
// blocks beyond its deadline, and the destructor discards what is unsent.
//
// Concurrency: none.
class AmqpConnection {
 public:
  explicit AmqpConnection(const Amqp& settings, bool dry_run = false);
  ~AmqpConnection();

  absl::Status Open(const Deadline& deadline);
  // False after a failure, or if the broker has closed it.
  bool IsUsable();
  // Requires: it is usable.
  std::vector<absl::Status> Publish(absl::Span<const BrokerMessage> messages,
                                    const Deadline& deadline);

  bool exchange_was_missing() const { return session_.exchange_was_missing(); }

 private:
  absl::Status Connect(const Deadline& deadline);
  absl::Status RunUntilReady(const Deadline& deadline);
  // Both return whether any bytes were transferred.
  absl::StatusOr<bool> Read();
  absl::StatusOr<bool> Write();
  absl::Status Failure(CURLcode code) const;

  const std::string address_;
  const bool uses_tls_;
  AmqpSession session_;
  char detail_[CURL_ERROR_SIZE] = {};
  CurlConnections connections_;
  CurlRequest request_;
  curl_socket_t socket_ = CURL_SOCKET_BAD;
  std::string sending_;  // unchanged until all is sent, as TLS requires
  size_t sent_bytes_ = 0;
  bool usable_ = false;
};

}  // namespace ballast::s3::brokers
