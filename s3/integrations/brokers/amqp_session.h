// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "catalog/config/webhooks.h"
#include "catalog/protocol/curl_handles.h"
#include "s3/integrations/brokers/sender.h"
#include "s3/integrations/brokers/settings.h"

struct amqp_connection_state_t_;
struct amqp_frame_t_;
struct amqp_method_t_;

namespace ballast::s3::brokers {

// The publisher's side of one AMQP 0-9-1 connection, from bytes to bytes. It logs in, declares the
// exchange if that is missing, and publishes with confirms. Pure: rabbitmq-c only encodes and
// decodes, because its own sockets block without a deadline.
class AmqpSession {
 public:
  // In a dry run, a missing exchange stays missing.
  explicit AmqpSession(Amqp settings, bool dry_run = false);
  ~AmqpSession();
  AmqpSession(const AmqpSession&) = delete;
  AmqpSession& operator=(const AmqpSession&) = delete;

  // An error ends the session.
  absl::Status OnInput(absl::string_view bytes);
  std::string TakeOutput() { return std::exchange(output_, {}); }

  // Requires: ready(), and `messages` live until Finish.
  void Publish(absl::Span<const BrokerMessage> messages);
  // The outcome of each message; `unconfirmed` for those without a response.
  std::vector<absl::Status> Finish(const absl::Status& unconfirmed);
  void Close();

  // The handshake is complete, and no confirm is outstanding.
  bool ready() const { return open_ && outstanding_ == 0; }
  bool greeted() const { return greeted_; }
  bool exchange_was_missing() const { return exchange_was_missing_; }
  // Why the broker has stopped reading; empty if it has not.
  const std::string& blocked() const { return blocked_; }

 private:
  struct Publication {
    absl::string_view body;
    bool settled = false;
    absl::Status status = absl::OkStatus();
  };

  absl::Status OnFrame(const amqp_frame_t_& frame);
  absl::Status OnMethod(const amqp_method_t_& method);
  absl::Status OnChannelClosed(int code, absl::string_view text);
  void OnConfirm(uint64_t tag, bool multiple, const absl::Status& status);
  void OnReturned();
  void LogIn();
  void OpenVirtualHost(uint32_t frame_bytes_max);
  void DeclareExchange();
  void WriteContent(const BrokerMessage& message);
  template <typename Fields>
  void WriteMethod(uint16_t channel, uint32_t id, Fields fields);
  void WriteFrame(uint8_t type, uint16_t channel, absl::string_view payload);

  const Amqp settings_;
  const bool dry_run_;
  amqp_connection_state_t_* const decoder_;
  std::string scratch_;
  std::string output_;
  uint32_t frame_bytes_max_ = 0;
  bool greeted_ = false;
  bool exchange_was_missing_ = false;
  bool open_ = false;
  std::string blocked_;
  std::vector<Publication> publications_;  // tag = first_tag_ + index
  uint64_t first_tag_ = 1;
  size_t outstanding_ = 0;
  std::string returned_body_;
  uint64_t returned_bytes_ = 0;  // of that body when it is complete
};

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
