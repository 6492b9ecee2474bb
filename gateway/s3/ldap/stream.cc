// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/ldap/stream.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "client/master/recent_values.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/system_authorities.h"
#include "gateway/s3/ldap/resolver.h"

namespace ballast::s3::ldap {
namespace {

constexpr size_t kResponseBytesMax = MiB(4);
constexpr int kCancelCheckMs = 50;
constexpr absl::Duration kAuthoritiesAgeMax = absl::Minutes(1);

std::shared_ptr<SSL_CTX> NewTlsContext(const std::string& authorities) {
  std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  CHECK(context != nullptr);
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  if (const std::string file = SystemAuthoritiesFile(); !file.empty())
    SSL_CTX_load_verify_locations(context.get(), file.c_str(), nullptr);
  X509_STORE* const store = SSL_CTX_get_cert_store(context.get());
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  BIO* const text = BIO_new_mem_buf(authorities.data(), static_cast<int>(authorities.size()));
  char no_password[] = "";
  while (X509* const certificate = PEM_read_bio_X509(text, nullptr, nullptr, no_password)) {
    X509_STORE_add_cert(store, certificate);
    X509_free(certificate);
  }
  BIO_free(text);
  return context;
}

// Reading the system's authorities costs far more than the rest of a login.
std::shared_ptr<SSL_CTX> TlsContextFor(const std::string& authorities) {
  using Known = std::pair<std::string, std::shared_ptr<SSL_CTX>>;
  static auto* const kLatest = new client::RecentValues<Known>();
  const SteadyTime now = RealClock().SteadyNow();
  if (const auto known = kLatest->Find("", now); known.has_value() && known->first == authorities)
    return known->second;
  std::shared_ptr<SSL_CTX> context = NewTlsContext(authorities);
  kLatest->Keep("", now + kAuthoritiesAgeMax, {authorities, context});
  return context;
}

}  // namespace

Stream::Stream(absl::Duration timeout, client::Cancellation* cancel)
    : timeout_(timeout), cancel_(cancel), tls_(nullptr, SSL_free) {}

void Stream::BeginStep() {
  deadline_ = RealClock().SteadyNow() + timeout_;
  received_bytes_ = 0;
}

absl::Status Stream::Connect(const Server& server) {
  ASSIGN_OR_RETURN(const auto addresses, FindAddresses(server, timeout_, cancel_));
  int error = 0;
  for (const TcpEndpoint& address : addresses) {
    deadline_ = RealClock().SteadyNow() + timeout_ / addresses.size();
    socket_ = BeginTcpConnect(address);
    error = descriptor() < 0 ? EHOSTUNREACH : ETIMEDOUT;
    socklen_t size = sizeof error;
    if (descriptor() >= 0 && Await(/*writable=*/true).ok())
      getsockopt(descriptor(), SOL_SOCKET, SO_ERROR, &error, &size);
    if (error == 0) return absl::OkStatus();
  }
  return absl::UnavailableError(absl::StrCat(
      "the connection failed (", std::generic_category().message(error), "); check server_addr"));
}

absl::Status Stream::StartTls(const Settings& settings, const std::string& name) {
  tls_.reset(SSL_new(TlsContextFor(settings.authorities).get()));
  SSL* const tls = tls_.get();
  CHECK(tls != nullptr && SSL_set_fd(tls, descriptor()) == 1);
  SSL_set_verify(tls, settings.skip_verify ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, nullptr);
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), name.c_str()) != 1) {
    if (name.empty() || SSL_set1_host(tls, name.c_str()) != 1)
      return absl::UnavailableError("no certificate can have this name; check server_addr");
    std::string indicated = name;
    SSL_set_tlsext_host_name(tls, indicated.data());
  }
  BeginStep();
  absl::Status status;
  while (status.ok()) {
    ERR_clear_error();
    const int result = SSL_connect(tls);
    if (result == 1) return status;
    status = AwaitRetry(result, /*writes=*/false);
  }
  if (const auto verdict = SSL_get_verify_result(tls);
      verdict != X509_V_OK && !settings.skip_verify) {
    return absl::UnavailableError(absl::StrCat("the certificate is not valid for ", name, " (",
                                               X509_verify_cert_error_string(verdict),
                                               "); check tls_ca and server_addr"));
  }
  return absl::UnavailableError(absl::StrCat("the TLS handshake failed (", status.message(),
                                             "); a port without LDAPS needs server_starttls=on"));
}

absl::StatusOr<size_t> Stream::Read(void* buffer, size_t size) {
  if (received_bytes_ > kResponseBytesMax)
    return absl::UnavailableError("the response exceeds 4 MiB");
  while (true) {
    ERR_clear_error();
    const int result = tls_ != nullptr ? SSL_read(tls_.get(), buffer, static_cast<int>(size))
                                       : static_cast<int>(recv(descriptor(), buffer, size, 0));
    if (result > 0) {
      received_bytes_ += result;
      return result;
    }
    RETURN_IF_ERROR(AwaitRetry(result, /*writes=*/false));
  }
}

absl::StatusOr<size_t> Stream::Write(const void* buffer, size_t size) {
  while (true) {
    ERR_clear_error();
    const int result = tls_ != nullptr
                           ? SSL_write(tls_.get(), buffer, static_cast<int>(size))
                           : static_cast<int>(send(descriptor(), buffer, size, MSG_NOSIGNAL));
    if (result > 0) return result;
    RETURN_IF_ERROR(AwaitRetry(result, /*writes=*/true));
  }
}

absl::Status Stream::AwaitRetry(int result, bool writes) {
  if (tls_ != nullptr) {
    const int need = SSL_get_error(tls_.get(), result);
    if (need == SSL_ERROR_WANT_READ || need == SSL_ERROR_WANT_WRITE)
      return Await(need == SSL_ERROR_WANT_WRITE);
  } else if (result < 0 && (errno == EAGAIN || errno == EINTR)) {
    return Await(writes);
  }
  const auto error = ERR_get_error();
  const char* const reason = error == 0 ? nullptr : ERR_reason_error_string(error);
  ERR_clear_error();
  return absl::UnavailableError(reason != nullptr ? reason : "the server closed the connection");
}

absl::Status Stream::Await(bool writable) {
  pollfd wanted = {descriptor(), POLLIN, 0};
  if (writable) wanted.events = POLLOUT;
  while (RealClock().SteadyNow() < deadline_) {
    if (cancel_ != nullptr && cancel_->cancelled()) return absl::UnavailableError("cancelled");
    if (poll(&wanted, 1, kCancelCheckMs) > 0) return absl::OkStatus();
  }
  return absl::UnavailableError(
      absl::StrCat("no response within the timeout of ", absl::FormatDuration(timeout_)));
}

}  // namespace ballast::s3::ldap
