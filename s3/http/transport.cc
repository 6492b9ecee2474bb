// SPDX-License-Identifier: Apache-2.0
#include "s3/http/transport.h"

#include <boost/asio/ssl/stream.hpp>
#include <string>
#include <utility>

#include "common/base/byte_units.h"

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
    stream_.async_handshake(asio::ssl::stream_base::server,
                            [done = std::move(done)](const Error& error) mutable { done(!error); });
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

}  // namespace ballast::s3
