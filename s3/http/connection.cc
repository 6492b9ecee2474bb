// SPDX-License-Identifier: Apache-2.0
#include "s3/http/connection.h"

#include <boost/asio/ssl/stream.hpp>

#include <algorithm>
#include <boost/asio/read.hpp>
#include <boost/asio/socket_base.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "absl/container/inlined_vector.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/sockets/tcp_socket.h"
#include "s3/http/forwarded.h"

namespace ballast::s3 {
namespace {

namespace asio = boost::asio;
using Error = boost::system::error_code;
using Pieces = absl::Span<const asio::const_buffer>;

// What both have in common: `Stream` is the socket, or TLS over it.
template <typename Stream>
class StreamTransport : public Transport {
 public:
  template <typename... Arguments>
  explicit StreamTransport(Arguments&&... arguments)
      : stream_(std::forward<Arguments>(arguments)...) {}

  void StartRead(absl::Span<char> into, Done done) override {
    stream_.async_read_some(asio::buffer(into.data(), into.size()),
                            [done = std::move(done)](const Error& error, size_t bytes) mutable {
                              done(error ? 0 : bytes);
                            });
  }
  size_t Read(absl::Span<char> into) override {
    Error error;
    const size_t bytes = stream_.read_some(asio::buffer(into.data(), into.size()), error);
    return error ? 0 : bytes;
  }

 protected:
  Stream stream_;
};

class PlainTransport : public StreamTransport<Transport::Socket> {
 public:
  using StreamTransport::StreamTransport;

  Socket& socket() override { return stream_; }
  void StartHandshake(absl::AnyInvocable<void(bool ok)> done) override { done(true); }
  void StartGoodbye(absl::AnyInvocable<void()> done) override { done(); }
  size_t Write(Pieces pieces) override {
    Error error;
    const size_t bytes = stream_.write_some(pieces, error);
    return error ? 0 : bytes;
  }
};

class TlsTransport : public StreamTransport<asio::ssl::stream<Transport::Socket>> {
 public:
  using StreamTransport::StreamTransport;

  Socket& socket() override { return stream_.next_layer(); }
  void StartHandshake(absl::AnyInvocable<void(bool ok)> done) override {
    auto on_first_byte = [this, done = std::move(done)](const Error& error, size_t) mutable {
      if (error) return done(false);
      // A method of HTTP starts with a capital letter, and a handshake with a control character.
      if (absl::ascii_isupper(first_byte_)) return RefusePlainText(std::move(done));
      stream_.async_handshake(
          asio::ssl::stream_base::server,
          [done = std::move(done)](const Error& failure) mutable { done(!failure); });
    };
    socket().async_receive(asio::buffer(&first_byte_, 1), Socket::message_peek,
                           std::move(on_first_byte));
  }
  void StartGoodbye(absl::AnyInvocable<void()> done) override {
    stream_.async_shutdown([done = std::move(done)](const Error&) mutable { done(); });
  }
  absl::string_view TlsVersion() override {
    return SSL_version(stream_.native_handle()) == TLS1_2_VERSION ? "1.2" : "1.3";
  }
  // Each piece would be a record of its own, so small ones are put together.
  size_t Write(Pieces pieces) override {
    constexpr size_t kRecordBytes = KiB(16);
    Error error;
    asio::const_buffer record = pieces.front();
    if (pieces.size() > 1 && record.size() < kRecordBytes) {
      joined_.resize(kRecordBytes);
      record = asio::buffer(joined_.data(), asio::buffer_copy(asio::buffer(joined_), pieces));
    }
    const size_t bytes = stream_.write_some(record, error);
    return error ? 0 : bytes;
  }

 private:
  // Reads until the client closes, because unread bytes would reset the connection before the
  // response is seen.
  void RefusePlainText(absl::AnyInvocable<void(bool ok)> done) {
    constexpr absl::string_view kHint =
        "<Error><Code>InvalidRequest</Code><Message>This port serves only HTTPS. Use https:// "
        "instead of http://.</Message></Error>\n";
    const std::string response = absl::StrCat(
        "HTTP/1.1 400 Bad Request\r\nContent-Type: application/xml\r\nConnection: close\r\n"
        "Content-Length: ",
        kHint.size(), "\r\n\r\n", kHint);
    Error ignored;
    socket().write_some(asio::buffer(response), ignored);
    socket().shutdown(Socket::shutdown_send, ignored);
    asio::async_read(socket(), asio::dynamic_buffer(joined_, KiB(32)),
                     [done = std::move(done)](const Error&, size_t) mutable { done(false); });
  }

  char first_byte_ = 0;
  std::string joined_;
};

}  // namespace

std::unique_ptr<Transport> MakePlainTransport(Transport::Socket socket) {
  return std::make_unique<PlainTransport>(std::move(socket));
}

std::unique_ptr<Transport> MakeTlsTransport(Transport::Socket socket,
                                            boost::asio::ssl::context& context) {
  return std::make_unique<TlsTransport>(std::move(socket), context);
}

namespace {

// Smaller bodies do not make socket buffers grow.
constexpr uint64_t kLargeBodyBytes = KiB(64);
// Many clients read a response only after they have sent the whole body.
constexpr absl::Duration kRefusedBodyTimeout = absl::Minutes(10);
// How long a drain waits for a request that is probably about to arrive.
constexpr absl::Duration kExpectedRequestTimeout = absl::Seconds(1);
// A connection's own state and that of its socket; and with TLS, the session and four buffers of a
// record each.
constexpr uint64_t kConnectionBytes = KiB(4);
constexpr uint64_t kTlsConnectionBytes = KiB(88);

// What serving a request takes beyond its place in the queue, which covers any usual head. Handlers
// keep several decoded copies of a head.
uint64_t ExcessBytesOf(const RequestHead& head) {
  constexpr uint64_t kCoveredBytes = KiB(64);
  uint64_t text_bytes = head.target().size();
  for (const HeaderField& field : head.headers())
    text_bytes += field.name.size() + field.value.size();
  const uint64_t items = head.headers().size() + absl::c_count(head.target(), '&');
  return std::max(6 * text_bytes + 192 * items, kCoveredBytes) - kCoveredBytes;
}

// An IPv4 client of an IPv6 socket has its IPv4 address.
std::string PeerOf(Transport::Socket& socket) {
  const std::optional<TcpEndpoint> peer = PeerEndpointOf(socket.native_handle());
  return peer.has_value() ? peer->ToString() : "";
}

// The Date header's value. Made once a second.
absl::string_view DateNow() {
  thread_local int64_t second = -1;
  thread_local std::string date;
  const absl::Time now = RealClock().WallNow();
  if (absl::ToUnixSeconds(now) != second) {
    second = absl::ToUnixSeconds(now);
    date = absl::FormatTime("%a, %d %b %Y %H:%M:%S GMT", now, absl::UTCTimeZone());
  }
  return date;
}

}  // namespace

Connection::Connection(ConnectionContext& context, std::unique_ptr<Transport> transport)
    : context_(context),
      entry_(transport->socket().native_handle()),
      stream_(std::move(transport), entry_, context.options.progress_timeout,
              context.options.send_timeout),
      peer_(PeerOf(stream_.transport().socket())),
      head_(std::in_place, context.options.head_bytes_max) {
  context_.table.Add(entry_);
}

Connection::~Connection() { context_.table.Remove(entry_); }

void Connection::Start() {
  if (!HoldMemory(ConnectionMemory::Wait::kOther)) return;
  entry_.Wait(RealClock().SteadyNow() + context_.options.head_timeout);
  stream_.transport().StartHandshake([self = shared_from_this()](bool ok) {
    if (ok) {
      self->entry_.ExpectRequestUntil(RealClock().SteadyNow() + kExpectedRequestTimeout);
      self->Continue();
    }
  });
}

void Connection::Continue() {
  while (SkipUnread() && !stream_.buffered().empty()) {
    // Any answer may wait for the client, a refusal too.
    if (--context_.idle_threads <= 0) {
      context_.add_thread();
    }
    const absl::Cleanup idle_again = [this] { ++context_.idle_threads; };
    stream_.Skip(head_->Parse(stream_.buffered()));
    if (head_->refusal() != 0) {
      Refuse(head_->refusal());
      return;
    }
    if (!head_->complete()) {
      break;
    }
    if (!memory_.HoldWhileServing(ExcessBytesOf(*head_))) {
      Refuse(503);
      return;
    }
    entry_.Work();
    if (!Serve()) {
      return;
    }
    has_served_ = true;
    head_.emplace(context_.options.head_bytes_max);
    hurries_ = false;
  }
  WaitForMore();
}

bool Connection::SkipUnread() {
  const size_t bytes = std::min<uint64_t>(unread_, stream_.buffered().size());
  stream_.Skip(bytes);
  unread_ -= bytes;
  return unread_ == 0;
}

void Connection::WaitForMore() {
  const SteadyTime now = RealClock().SteadyNow();
  const bool idle = unread_ == 0 && stream_.buffered().empty() && !head_->begun();
  stream_.MakeRoom();
  using enum ConnectionMemory::Wait;
  if (!HoldMemory(idle && has_served_ ? kForNextRequest : kOther)) return;
  if (idle) {
    entry_.Wait(now + context_.options.idle_timeout, true);
  } else if (!std::exchange(hurries_, true)) {
    entry_.Wait(now + context_.options.head_timeout);
  }
  stream_.StartFill([self = shared_from_this()](bool ok) {
    if (ok) {
      self->Continue();
    }
  });
}

bool Connection::HoldMemory(ConnectionMemory::Wait wait) {
  const uint64_t own = context_.options.tls.has_value() ? kTlsConnectionBytes : kConnectionBytes;
  return memory_.HoldWhileWaiting(
      own + stream_.buffer_bytes() + head_->memory_bytes() + discarded_.capacity(), wait);
}

bool Connection::Serve() {
  MessageBody body(*head_, stream_, [this] { return Write({"HTTP/1.1 100 Continue\r\n\r\n"}); });
  body_ = &body;
  if (head_->chunked() || head_->content_length() > kLargeBodyBytes) {
    buffers_.Join();
    body.CallBeforeFirstRead([this] { buffers_.LimitReceiving(head_->content_length()); });
  }
  Request request{head_->method(),
                  head_->target(),
                  head_->headers(),
                  peer_,
                  context_.options.tls.has_value(),
                  head_->content_length(),
                  &body};
  request.http10 = head_->http10();
  request.draining = context_.draining;
  request.socket = stream_.transport().socket().native_handle();
  const auto forwarded = ForwardedClientOf(request, context_.options.trusted_proxies);
  if (forwarded.has_value()) {
    request.peer = forwarded->peer;
    request.over_tls = forwarded->over_tls;
    request.from_trusted_proxy = true;
  } else {
    request.tls_version = stream_.transport().TlsVersion();
  }
  Response response(*this, {head_->method() == "HEAD", head_->http10(), DateNow()});
  context_.handler(request, response);
  stream_.set_interruptible(false);
  entry_.set_endless(false);
  if (!response.begun()) {
    response.Send(500).IgnoreError();  // whether it arrived is asked below
  }
  body_ = nullptr;
  if (stream_.timed_out()) {
    // Without the query, which may hold a signature.
    const absl::string_view path = request.target.substr(0, request.target.find('?'));
    LogWarning("s3.client_timeout",
               {{"peer", peer_}, {"method", request.method}, {"path", path.substr(0, 200)}});
  }
  if (!response.complete()) {
    // The end must not look like that of a body without a length.
    Error ignored;
    stream_.transport().socket().set_option(boost::asio::socket_base::linger(true, 0), ignored);
    return false;
  }
  if (response.closes()) {
    if (response.status() == 503) discards_until_ = RealClock().SteadyNow() + kRefusedBodyTimeout;
    Linger();
    return false;
  }
  unread_ = body.unread().value_or(0);
  if (context_.draining) {  // too late to say so in this response
    entry_.ExpectRequestUntil(RealClock().SteadyNow() + kExpectedRequestTimeout);
  }
  return true;
}

void Connection::Refuse(int status) {
  entry_.Work();
  Response response(*this, {false, false, DateNow()});
  if (response.Send(status).ok()) {
    Linger();
  }
}

void Connection::Linger() {
  discarded_.resize(KiB(16));
  if (!HoldMemory(ConnectionMemory::Wait::kOther)) return;
  entry_.Wait(RealClock().SteadyNow() + context_.options.head_timeout, true);
  stream_.transport().StartGoodbye([self = shared_from_this()] {
    Error ignored;
    self->stream_.transport().socket().shutdown(Transport::Socket::shutdown_send, ignored);
    self->DiscardUntilGone();
  });
}

void Connection::DiscardUntilGone() {
  // From the socket itself: TLS has ended.
  if (const SteadyTime now = RealClock().SteadyNow(); now < discards_until_) {
    entry_.Wait(now + context_.options.head_timeout, true);
  }
  stream_.transport().socket().async_read_some(
      boost::asio::buffer(discarded_), [self = shared_from_this()](const Error& error, size_t) {
        if (!error) {
          self->DiscardUntilGone();
        }
      });
}

absl::Status Connection::Write(absl::Span<const absl::string_view> pieces) {
  for (const absl::string_view piece : pieces) {
    if (piece.size() >= kLargeBodyBytes) buffers_.LimitSending();
  }
  return stream_.Write(pieces);
}

bool Connection::KeepsAlive() {
  if (body_ == nullptr || context_.stopping || context_.draining || !head_->keep_alive()) {
    return false;
  }
  const std::optional<uint64_t> unread = body_->unread();
  return unread.has_value() && *unread <= context_.options.drained_bytes_max;
}

namespace {

// An idle connection keeps so much; most heads fit in.
constexpr size_t kBufferBytes = KiB(4);

}  // namespace

ClientStream::ClientStream(std::unique_ptr<Transport> transport, ConnectionTable::Entry& entry,
                           absl::Duration progress_timeout,
                           std::optional<absl::Duration> send_timeout)
    : transport_(std::move(transport)),
      entry_(entry),
      progress_timeout_(progress_timeout),
      send_timeout_(send_timeout.value_or(progress_timeout)),
      buffer_(kBufferBytes, '\0') {}

absl::StatusOr<size_t> ClientStream::Read(absl::Span<char> into) {
  if (begin_ < end_) {
    const size_t bytes = buffered().copy(into.data(), into.size());
    begin_ += bytes;
    return bytes;
  }
  const SteadyTime deadline = RealClock().SteadyNow() + progress_timeout_;
  entry_.Wait(deadline);
  const size_t bytes = transport_->Read(into);
  entry_.Work();
  timed_out_ |= bytes == 0 && RealClock().SteadyNow() >= deadline;
  return bytes;
}

absl::StatusOr<absl::string_view> ClientStream::Peek() {
  if (begin_ == end_) {
    begin_ = end_ = 0;
    ASSIGN_OR_RETURN(end_, Read(absl::MakeSpan(buffer_)));
  }
  return buffered();
}

void ClientStream::Skip(size_t bytes) { begin_ += bytes; }

absl::Status ClientStream::Write(absl::Span<const absl::string_view> pieces) {
  absl::InlinedVector<boost::asio::const_buffer, 8> buffers;
  for (const absl::string_view piece : pieces) {
    if (!piece.empty()) {
      buffers.emplace_back(piece.data(), piece.size());
    }
  }
  for (auto next = buffers.begin(); next != buffers.end();) {
    const SteadyTime deadline = RealClock().SteadyNow() + send_timeout_;
    entry_.Wait(deadline, interruptible_);
    size_t bytes = transport_->Write(absl::MakeConstSpan(&*next, buffers.end() - next));
    entry_.Work();
    if (bytes == 0) {
      timed_out_ |= RealClock().SteadyNow() >= deadline;
      return absl::UnavailableError("the client is gone");
    }
    for (; next != buffers.end() && bytes >= next->size(); ++next) {
      bytes -= next->size();
    }
    if (bytes > 0) {
      *next += bytes;
    }
  }
  return absl::OkStatus();
}

void ClientStream::MakeRoom() {
  if (begin_ < end_) {
    buffer_.erase(0, begin_);
    end_ -= std::exchange(begin_, 0);
  } else {
    begin_ = end_ = 0;
    if (buffer_.capacity() >= 2 * kBufferBytes) std::string().swap(buffer_);
  }
  buffer_.resize(std::max(kBufferBytes, end_ == buffer_.size() ? 2 * end_ : buffer_.size()));
}

void ClientStream::StartFill(absl::AnyInvocable<void(bool ok)> done) {
  transport_->StartRead(absl::MakeSpan(buffer_).subspan(end_),
                        [this, done = std::move(done)](size_t bytes) mutable {
                          end_ += bytes;
                          done(bytes > 0);
                        });
}

}  // namespace ballast::s3
