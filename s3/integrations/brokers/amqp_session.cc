// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/brokers/amqp_session.h"

#if __has_include(<rabbitmq-c/amqp.h>)
#include <rabbitmq-c/amqp.h>
#else
#include <amqp.h>
#endif
#include <poll.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"

namespace ballast::s3::brokers {
namespace {

constexpr uint16_t kChannel = 1;
constexpr uint32_t kFrameBytesMax = 32768;  // holds the longest credentials
constexpr uint32_t kFrameOverheadBytes = 8;
constexpr uint64_t kReturnedBytesMax = 1 << 20;
// A broker that blocks a connection notices its end only by sending heartbeats. It closes a silent
// one after two intervals, which is longer than a sender is kept idle.
constexpr uint16_t kHeartbeatSeconds = 60;

amqp_bytes_t AmqpBytes(absl::string_view text) {
  return {text.size(), const_cast<char*>(text.data())};
}

absl::string_view TextOf(amqp_bytes_t bytes) {
  return {static_cast<const char*>(bytes.bytes), bytes.len};
}

template <typename Fields>
const Fields& FieldsOf(const amqp_method_t& method) {
  return *static_cast<const Fields*>(method.decoded);
}

amqp_table_entry_t TextField(absl::string_view name, absl::string_view text) {
  return {AmqpBytes(name), {AMQP_FIELD_KIND_UTF8, {.bytes = AmqpBytes(text)}}};
}

amqp_table_entry_t Capability(absl::string_view name) {
  return {AmqpBytes(name), {AMQP_FIELD_KIND_BOOLEAN, {.boolean = 1}}};
}

void AppendBigEndian(std::string& out, uint64_t number, int bytes) {
  while (bytes-- > 0) out.push_back(static_cast<char>(number >> (8 * bytes)));
}

absl::Status NotAmqp() {
  return absl::UnavailableError("the response is not AMQP 0-9-1; check the scheme and port in url");
}

absl::Status ConnectionClosed(const amqp_connection_close_t& close) {
  absl::string_view cause = "the broker closed the connection";
  if (close.reply_code == AMQP_ACCESS_REFUSED) {
    cause = "the broker refused the credentials; check the user and password in url";
  } else if (close.reply_code == AMQP_NOT_ALLOWED) {
    cause = "the broker refused the virtual host; check the path in url and the user's rights";
  } else if (close.reply_code == AMQP_COMMAND_INVALID) {
    cause = "the broker refused a request; check exchange_type";
  }
  return absl::UnavailableError(
      absl::StrCat(cause, " (", PrintableText(TextOf(close.reply_text)), ")"));
}

}  // namespace

AmqpSession::AmqpSession(Amqp settings, bool dry_run)
    : settings_(std::move(settings)),
      dry_run_(dry_run),
      decoder_(amqp_new_connection()),
      scratch_(kFrameBytesMax, '\0'),
      output_{'A', 'M', 'Q', 'P', 0, 0, 9, 1},
      frame_bytes_max_(kFrameBytesMax) {
  CHECK(decoder_ != nullptr);
}

AmqpSession::~AmqpSession() { amqp_destroy_connection(decoder_); }

void AmqpSession::WriteFrame(uint8_t type, uint16_t channel, absl::string_view payload) {
  AppendBigEndian(output_, type, 1);
  AppendBigEndian(output_, channel, 2);
  AppendBigEndian(output_, payload.size(), 4);
  absl::StrAppend(&output_, payload);
  AppendBigEndian(output_, AMQP_FRAME_END, 1);
}

template <typename Fields>
void AmqpSession::WriteMethod(uint16_t channel, uint32_t id, Fields fields) {
  const int size = amqp_encode_method(id, &fields, {scratch_.size(), scratch_.data()});
  CHECK(size >= 0);  // SettingsOf limits every field
  std::string payload;
  AppendBigEndian(payload, id, 4);
  WriteFrame(AMQP_FRAME_METHOD, channel, payload.append(scratch_, 0, size));
}

absl::Status AmqpSession::OnInput(absl::string_view bytes) {
  while (!bytes.empty()) {
    amqp_frame_t frame{};
    const int used = amqp_handle_input(decoder_, AmqpBytes(bytes), &frame);
    if (used <= 0 || frame.channel > kChannel) return NotAmqp();
    bytes.remove_prefix(used);
    RETURN_IF_ERROR(OnFrame(frame));
    amqp_maybe_release_buffers(decoder_);
  }
  return absl::OkStatus();
}

absl::Status AmqpSession::OnFrame(const amqp_frame_t& frame) {
  switch (frame.frame_type) {
    case 0:  // incomplete
    case AMQP_FRAME_HEARTBEAT:
      return absl::OkStatus();
    case AMQP_FRAME_METHOD:
      return OnMethod(frame.payload.method);
    case AMQP_FRAME_HEADER:  // a publisher gets content only with basic.return
      returned_body_.clear();
      returned_bytes_ = frame.payload.properties.body_size;
      break;
    case AMQP_FRAME_BODY:
      absl::StrAppend(&returned_body_, TextOf(frame.payload.body_fragment));
      break;
    default:
      return NotAmqp();
  }
  if (returned_body_.size() > std::min(returned_bytes_, kReturnedBytesMax)) return NotAmqp();
  if (returned_body_.size() == returned_bytes_) OnReturned();
  return absl::OkStatus();
}

absl::Status AmqpSession::OnMethod(const amqp_method_t& method) {
  switch (method.id) {
    case AMQP_CONNECTION_START_METHOD:
      LogIn();
      break;
    case AMQP_CONNECTION_TUNE_METHOD:
      OpenVirtualHost(FieldsOf<amqp_connection_tune_t>(method).frame_max);
      break;
    case AMQP_CONNECTION_OPEN_OK_METHOD:
      WriteMethod(kChannel, AMQP_CHANNEL_OPEN_METHOD, amqp_channel_open_t{});
      break;
    case AMQP_CHANNEL_OPEN_OK_METHOD:
      WriteMethod(kChannel, AMQP_CONFIRM_SELECT_METHOD, amqp_confirm_select_t{});
      break;
    case AMQP_CONFIRM_SELECT_OK_METHOD:
      open_ = settings_.exchange.empty() || (dry_run_ && exchange_was_missing_);
      if (!open_) DeclareExchange();
      break;
    case AMQP_EXCHANGE_DECLARE_OK_METHOD:
      open_ = true;
      break;
    case AMQP_BASIC_ACK_METHOD: {
      const auto& ack = FieldsOf<amqp_basic_ack_t>(method);
      OnConfirm(ack.delivery_tag, ack.multiple != 0, absl::OkStatus());
      break;
    }
    case AMQP_BASIC_NACK_METHOD: {
      const auto& nack = FieldsOf<amqp_basic_nack_t>(method);
      OnConfirm(
          nack.delivery_tag, nack.multiple != 0,
          absl::UnavailableError("the broker rejected the event (nack); a queue may be full"));
      break;
    }
    case AMQP_CONNECTION_BLOCKED_METHOD:
      blocked_ = PrintableText(TextOf(FieldsOf<amqp_connection_blocked_t>(method).reason));
      break;
    case AMQP_CONNECTION_UNBLOCKED_METHOD:
      blocked_.clear();
      break;
    case AMQP_CHANNEL_CLOSE_METHOD: {
      const auto& close = FieldsOf<amqp_channel_close_t>(method);
      return OnChannelClosed(close.reply_code, TextOf(close.reply_text));
    }
    case AMQP_CONNECTION_CLOSE_METHOD:
      return ConnectionClosed(FieldsOf<amqp_connection_close_t>(method));
    default:
      break;
  }
  return absl::OkStatus();
}

void AmqpSession::LogIn() {
  if (std::exchange(greeted_, true)) return;
  amqp_table_entry_t capabilities[] = {Capability("authentication_failure_close"),
                                       Capability("basic.nack"), Capability("connection.blocked"),
                                       Capability("publisher_confirms")};
  amqp_table_entry_t properties[] = {
      TextField("product", "ballast"),
      {AmqpBytes("capabilities"), {AMQP_FIELD_KIND_TABLE, {.table = {4, capabilities}}}}};
  const std::string response =
      settings_.external_login ? "" : '\0' + settings_.user + '\0' + settings_.password;
  WriteMethod(0, AMQP_CONNECTION_START_OK_METHOD,
              amqp_connection_start_ok_t{
                  .client_properties = {2, properties},
                  .mechanism = AmqpBytes(settings_.external_login ? "EXTERNAL" : "PLAIN"),
                  .response = AmqpBytes(response),
                  .locale = AmqpBytes("en_US")});
}

void AmqpSession::OpenVirtualHost(uint32_t frame_bytes_max) {
  if (frame_bytes_max != 0) {
    frame_bytes_max_ = std::clamp<uint32_t>(frame_bytes_max, AMQP_FRAME_MIN_SIZE, kFrameBytesMax);
  }
  WriteMethod(0, AMQP_CONNECTION_TUNE_OK_METHOD,
              amqp_connection_tune_ok_t{kChannel, frame_bytes_max_, kHeartbeatSeconds});
  amqp_connection_open_t open{};
  open.virtual_host = AmqpBytes(settings_.virtual_host);
  WriteMethod(0, AMQP_CONNECTION_OPEN_METHOD, open);
}

// The first attempt is passive: it needs no right to configure, and accepts any type and flags.
void AmqpSession::DeclareExchange() {
  amqp_exchange_declare_t declare{};
  declare.exchange = AmqpBytes(settings_.exchange);
  declare.type = AmqpBytes(settings_.exchange_type);
  declare.passive = !exchange_was_missing_;
  declare.durable = settings_.durable;
  declare.auto_delete = settings_.auto_deleted;
  WriteMethod(kChannel, AMQP_EXCHANGE_DECLARE_METHOD, declare);
}

absl::Status AmqpSession::OnChannelClosed(int code, absl::string_view text) {
  if (code == AMQP_NOT_FOUND && !open_ && !std::exchange(exchange_was_missing_, true)) {
    WriteMethod(kChannel, AMQP_CHANNEL_CLOSE_OK_METHOD, amqp_channel_close_ok_t{});
    WriteMethod(kChannel, AMQP_CHANNEL_OPEN_METHOD, amqp_channel_open_t{});
    return absl::OkStatus();
  }
  return absl::UnavailableError(
      absl::StrCat(open_ ? "cannot publish; check exchange"
                         : "cannot declare the exchange; check exchange, exchange_type",
                   " and the user's rights (", PrintableText(text), ")"));
}

void AmqpSession::Publish(absl::Span<const BrokerMessage> messages) {
  CHECK(ready() && publications_.empty());
  amqp_basic_publish_t publish{};
  publish.exchange = AmqpBytes(settings_.exchange);
  publish.routing_key = AmqpBytes(settings_.routing_key);
  publish.mandatory = settings_.mandatory;
  for (const BrokerMessage& message : messages) {
    WriteMethod(kChannel, AMQP_BASIC_PUBLISH_METHOD, publish);
    WriteContent(message);
    publications_.push_back({.body = message.body});
  }
  outstanding_ = messages.size();
}

void AmqpSession::WriteContent(const BrokerMessage& message) {
  const absl::string_view key = message.key;
  const absl::string_view body = message.body;
  amqp_table_entry_t headers[] = {TextField("minio-bucket", key.substr(0, key.find('/'))),
                                  TextField("minio-event", message.event_name)};
  amqp_basic_properties_t properties{};
  properties._flags =
      AMQP_BASIC_CONTENT_TYPE_FLAG | AMQP_BASIC_HEADERS_FLAG | AMQP_BASIC_DELIVERY_MODE_FLAG;
  properties.content_type = AmqpBytes("application/json");
  properties.headers = {2, headers};
  properties.delivery_mode =
      settings_.persistent ? AMQP_DELIVERY_PERSISTENT : AMQP_DELIVERY_NONPERSISTENT;
  const int size =
      amqp_encode_properties(AMQP_BASIC_CLASS, &properties, {scratch_.size(), scratch_.data()});
  CHECK(size >= 0);
  std::string header;
  AppendBigEndian(header, AMQP_BASIC_CLASS, 2);
  AppendBigEndian(header, 0, 2);  // the weight, which is unused
  AppendBigEndian(header, body.size(), 8);
  WriteFrame(AMQP_FRAME_HEADER, kChannel, header.append(scratch_, 0, size));
  const size_t step = frame_bytes_max_ - kFrameOverheadBytes;
  for (size_t at = 0; at < body.size(); at += step) {
    WriteFrame(AMQP_FRAME_BODY, kChannel, body.substr(at, step));
  }
}

void AmqpSession::OnConfirm(uint64_t tag, bool multiple, const absl::Status& status) {
  const uint64_t newest = first_tag_ + publications_.size() - 1;
  const uint64_t last = multiple && tag == 0 ? newest : std::min(tag, newest);
  for (uint64_t each = multiple ? first_tag_ : std::max(tag, first_tag_); each <= last; ++each) {
    Publication& publication = publications_[each - first_tag_];
    if (std::exchange(publication.settled, true)) continue;
    publication.status.Update(status);
    --outstanding_;
  }
}

// A returned message has no tag, and is acknowledged afterwards like a routed one. If its body
// identifies none, all that it could be fail.
void AmqpSession::OnReturned() {
  const auto matches = [this](const Publication& publication) {
    return !publication.settled && publication.body == returned_body_;
  };
  const bool known = std::any_of(publications_.begin(), publications_.end(), matches);
  for (Publication& publication : publications_) {
    if (known ? !matches(publication) : publication.settled) continue;
    publication.status = absl::AbortedError(
        "the broker returned the event as unroutable; bind a queue to the exchange, check "
        "routing_key, or set discard_unroutable=on");
  }
}

std::vector<absl::Status> AmqpSession::Finish(const absl::Status& unconfirmed) {
  CHECK(outstanding_ == 0 || !unconfirmed.ok());
  std::vector<absl::Status> outcomes;
  outcomes.reserve(publications_.size());
  for (const Publication& publication : publications_) {
    outcomes.push_back(publication.settled ? publication.status : unconfirmed);
  }
  first_tag_ += publications_.size();
  publications_.clear();
  return outcomes;
}

void AmqpSession::Close() {
  amqp_connection_close_t close{};
  close.reply_code = AMQP_REPLY_SUCCESS;
  WriteMethod(0, AMQP_CONNECTION_CLOSE_METHOD, close);
  open_ = false;
}

AmqpConnection::AmqpConnection(const Amqp& settings, bool dry_run)
    : address_(settings.address),
      uses_tls_(settings.tls.enabled),
      session_(settings, dry_run),
      request_(connections_, (uses_tls_ ? "https://" : "http://") + address_, /*use_proxy=*/false) {
  request_.Enable(CURLOPT_CONNECT_ONLY);
  request_.Enable(CURLOPT_QUICK_EXIT);  // does not wait for a name lookup that hangs
  request_.Set(CURLOPT_SSL_ENABLE_ALPN, CurlNumber{0});
  request_.Set(CURLOPT_ERRORBUFFER, detail_);
  Tls tls = settings.tls;
  if (tls.skip_verify) {
    request_.SkipVerification();
  } else if (!tls.authorities.empty()) {
    request_.TrustCertificates(WithSystemAuthorities(tls.authorities));
  }
  if (!tls.certificate.empty()) {
    curl_blob certificate{tls.certificate.data(), tls.certificate.size(), CURL_BLOB_COPY};
    curl_blob key{tls.private_key.data(), tls.private_key.size(), CURL_BLOB_COPY};
    request_.Set(CURLOPT_SSLCERT_BLOB, &certificate);
    request_.Set(CURLOPT_SSLKEY_BLOB, &key);
    request_.Set(CURLOPT_KEYPASSWD, "");  // never prompts
  }
}

AmqpConnection::~AmqpConnection() {
  if (!usable_) return;
  DiscardUnsentAtClose(socket_, /*discard=*/false);
  session_.Close();
  Write().IgnoreError();
}

absl::Status AmqpConnection::Failure(CURLcode code) const {
  std::string text;
  if (code == CURLE_COULDNT_RESOLVE_HOST) {
    text = absl::StrCat("name lookup of ", address_, " failed; check url");
  } else if (code == CURLE_COULDNT_CONNECT) {
    text = absl::StrCat("cannot connect to ", address_, "; check url");
  } else if (code == CURLE_PEER_FAILED_VERIFICATION) {
    text = "cannot verify the broker's certificate; check the host in url, and tls_ca";
  } else if (code == CURLE_SSL_CERTPROBLEM) {
    text = "cannot use the client certificate; check client_tls_cert and client_tls_key";
  } else if (session_.greeted()) {
    text = absl::StrCat("the connection to ", address_, " was lost");
  } else {
    text =
        absl::StrCat("the handshake with ", address_, " failed; check the scheme and port in url",
                     uses_tls_ ? ", and client_tls_cert" : "");
  }
  if (detail_[0] != '\0' && code != CURLE_COULDNT_CONNECT) {
    absl::StrAppend(&text, " (", PrintableText(detail_), ")");
  }
  return absl::UnavailableError(text);
}

absl::Status AmqpConnection::Open(const Deadline& deadline) {
  const std::optional<CURLcode> code = request_.Perform([&deadline] { return deadline.passed(); });
  if (!code.has_value() && !deadline.passed()) return absl::InternalError("libcurl failed");
  if (!code.has_value()) {
    return absl::UnavailableError(
        absl::StrCat("cannot connect to ", address_, "; check url (timeout)"));
  }
  if (code != CURLE_OK) return Failure(*code);
  curl_easy_getinfo(request_.handle(), CURLINFO_ACTIVESOCKET, &socket_);
  DiscardUnsentAtClose(socket_, /*discard=*/true);
  return RunUntilReady(deadline);
}

absl::StatusOr<bool> AmqpConnection::Read() {
  char buffer[16384];
  size_t size = 0;
  const CURLcode code = curl_easy_recv(request_.handle(), buffer, sizeof(buffer), &size);
  if (code == CURLE_AGAIN) return false;
  if (code != CURLE_OK || size == 0) return Failure(code);
  RETURN_IF_ERROR(session_.OnInput({buffer, size}));
  return true;
}

absl::StatusOr<bool> AmqpConnection::Write() {
  if (sent_bytes_ == sending_.size()) {
    sending_ = session_.TakeOutput();
    sent_bytes_ = 0;
  }
  if (sending_.empty()) return false;
  size_t size = 0;
  const CURLcode code = curl_easy_send(request_.handle(), sending_.data() + sent_bytes_,
                                       sending_.size() - sent_bytes_, &size);
  if (code == CURLE_AGAIN) return false;
  if (code != CURLE_OK) return Failure(code);
  sent_bytes_ += size;
  return true;
}

absl::Status AmqpConnection::RunUntilReady(const Deadline& deadline) {
  usable_ = false;
  while (!session_.ready()) {
    if (deadline.passed()) {
      return absl::UnavailableError(
          session_.blocked().empty()
              ? absl::StrCat("timeout: no response from ", address_)
              : absl::StrCat("the broker blocks publishers (", session_.blocked(), ")"));
    }
    ASSIGN_OR_RETURN(const bool received, Read());
    ASSIGN_OR_RETURN(const bool sent, Write());
    if (received || sent) continue;
    pollfd wanted{.fd = socket_, .events = POLLIN, .revents = 0};
    if (!sending_.empty()) wanted.events |= POLLOUT;
    ::poll(&wanted, 1, deadline.WaitMs());
  }
  usable_ = true;
  return absl::OkStatus();
}

bool AmqpConnection::IsUsable() {
  // A few heartbeats may precede the end of the stream.
  for (int reads = 0; usable_ && reads < 16; ++reads) {
    const absl::StatusOr<bool> received = Read();
    usable_ = received.ok() && session_.ready();
    if (!received.value_or(false)) break;
  }
  return usable_;
}

std::vector<absl::Status> AmqpConnection::Publish(absl::Span<const BrokerMessage> messages,
                                                  const Deadline& deadline) {
  session_.Publish(messages);
  return session_.Finish(RunUntilReady(deadline));
}

}  // namespace ballast::s3::brokers
