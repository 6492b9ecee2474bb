// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/context.hpp>
#include <cstddef>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace ballast::s3 {

// A client's connection, plain or with TLS. One call at a time, from any thread; reads that wait
// are asynchronous between requests and blocking within them. 0 bytes mean that the client is gone.
class Transport {
 public:
  using Socket = boost::asio::ip::tcp::socket;
  using Done = absl::AnyInvocable<void(size_t bytes)>;

  virtual ~Transport() = default;

  virtual Socket& socket() = 0;
  virtual void StartHandshake(absl::AnyInvocable<void(bool ok)> done) = 0;
  virtual void StartRead(absl::Span<char> into, Done done) = 0;
  virtual size_t Read(absl::Span<char> into) = 0;
  // As many bytes as there is room for, at least one.
  virtual size_t Write(absl::Span<const boost::asio::const_buffer> pieces) = 0;
  // Tells the client that nothing follows.
  virtual void StartGoodbye(absl::AnyInvocable<void()> done) = 0;
  // As Request::tls_version, after the handshake.
  virtual absl::string_view TlsVersion() { return ""; }
};

std::unique_ptr<Transport> MakePlainTransport(Transport::Socket socket);
std::unique_ptr<Transport> MakeTlsTransport(Transport::Socket socket,
                                            boost::asio::ssl::context& context);

}  // namespace ballast::s3
