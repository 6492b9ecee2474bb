// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "catalog/config/webhooks.h"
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

}  // namespace ballast::s3::brokers
