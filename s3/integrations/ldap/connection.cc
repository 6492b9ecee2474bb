// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/ldap/connection.h"

#include <lber.h>
#include <ldap.h>
#include <openldap.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstddef>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/master/recent_values.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/env/files/system_authorities.h"
#include "common/env/sockets/local_socket.h"
#include "s3/integrations/ldap/lookup.h"

struct ssl_st;

namespace ballast::s3::ldap {

// TCP and TLS below libldap, whose own can outlast a timeout, cannot be cancelled, and verify
// certificates differently in each build. Concurrency: none. Failure: UNAVAILABLE.
class Stream {
 public:
  // `cancel` may be null, and outlives it.
  Stream(absl::Duration timeout, client::Cancellation* cancel);

  absl::Status Connect(const Server& server);
  absl::Status StartTls(const Settings& settings, const std::string& name);

  // Restarts the timeout and the limit of received bytes.
  void BeginStep();
  // Later calls fail instead of waiting.
  void StopWaiting() { deadline_ = SteadyTime(); }
  // Both transfer at least one byte.
  absl::StatusOr<size_t> Read(void* buffer, size_t size);
  absl::StatusOr<size_t> Write(const void* buffer, size_t size);

  int descriptor() const { return socket_.get(); }

 private:
  absl::Status Await(bool writable);
  // Waits until a call with this result is worth repeating.
  absl::Status AwaitRetry(int result, bool writes);

  const absl::Duration timeout_;
  client::Cancellation* const cancel_;
  SteadyTime deadline_;
  size_t received_bytes_ = 0;
  OwnedDescriptor socket_;
  std::unique_ptr<ssl_st, void (*)(ssl_st*)> tls_;
};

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

namespace {

constexpr size_t kDiagnosticBytesMax = 160;

// What libldap reads from and writes to.
struct Link {
  Stream stream;
  absl::Status failure = absl::OkStatus();  // the first one, which ends all transfers

  template <bool kWrites>
  static ber_slen_t Transfer(Sockbuf_IO_Desc* layer, void* buffer, ber_len_t size) {
    Link& link = *static_cast<Link*>(layer->sbiod_pvt);
    if (link.failure.ok()) {
      const auto moved = kWrites ? link.stream.Write(buffer, size) : link.stream.Read(buffer, size);
      if (moved.ok()) return static_cast<ber_slen_t>(*moved);
      link.failure = moved.status();
    }
    errno = ECONNRESET;
    return -1;
  }

  static int SetUp(Sockbuf_IO_Desc* layer, void* link) {
    layer->sbiod_pvt = link;
    return 0;
  }

  // Data is always ready, so that the stream does all waiting.
  static int Control(Sockbuf_IO_Desc*, int option, void*) {
    return option == LBER_SB_OPT_DATA_READY ? 1 : 0;
  }
};

// libldap's first call is not thread-safe, and may look up the machine's own name.
void InitializeLibldap() {
  int version = 0;
  [[maybe_unused]] static const int kDone =
      ldap_get_option(nullptr, LDAP_OPT_PROTOCOL_VERSION, &version);
}

absl::StatusCode CodeOfResult(int result) {
  switch (result) {
    case LDAP_NO_SUCH_OBJECT:
    case LDAP_REFERRAL:
    case LDAP_INVALID_DN_SYNTAX:
      return absl::StatusCode::kNotFound;
    case LDAP_FILTER_ERROR:
      return absl::StatusCode::kInvalidArgument;
    case LDAP_SIZELIMIT_EXCEEDED:
      return absl::StatusCode::kResourceExhausted;
    case LDAP_BUSY:
    case LDAP_UNAVAILABLE:
    case LDAP_CONFIDENTIALITY_REQUIRED:
    case LDAP_STRONG_AUTH_REQUIRED:
      return absl::StatusCode::kUnavailable;
    default:
      return result < 0 ? absl::StatusCode::kUnavailable : absl::StatusCode::kFailedPrecondition;
  }
}

std::string TakeText(char* text) {
  std::string copy = text == nullptr ? "" : text;
  ldap_memfree(text);
  return copy;
}

}  // namespace

struct Connection::State {
  Link link;
  Sockbuf_IO layer = {Link::SetUp,          nullptr, Link::Control, Link::Transfer<false>,
                      Link::Transfer<true>, nullptr};
  LDAP* handle = nullptr;

  absl::Status StatusOf(int result) const {
    if (!link.failure.ok() || result == LDAP_SUCCESS) return link.failure;
    char* diagnostic = nullptr;
    ldap_get_option(handle, LDAP_OPT_DIAGNOSTIC_MESSAGE, &diagnostic);
    const std::string text = PrintableText(TakeText(diagnostic).substr(0, kDiagnosticBytesMax));
    return {CodeOfResult(result),
            absl::StrCat(ldap_err2string(result), text.empty() ? "" : ": ", text)};
  }

  absl::Status Attach() {
    RETURN_IF_ERROR(StatusOf(
        ldap_init_fd(link.stream.descriptor(), LDAP_PROTO_EXT, "ldap://directory", &handle)));
    Sockbuf* buffer = nullptr;
    RETURN_IF_ERROR(StatusOf(ldap_get_option(handle, LDAP_OPT_SOCKBUF, &buffer)));
    RETURN_IF_ERROR(StatusOf(ber_sockbuf_add_io(buffer, &layer, LBER_SBIOD_LEVEL_PROVIDER, &link)));
    ber_len_t message_bytes_max = MiB(1);
    ber_sockbuf_ctrl(buffer, LBER_SB_OPT_SET_MAX_INCOMING, &message_bytes_max);
    const int version = LDAP_VERSION3;
    const int aliases = LDAP_DEREF_NEVER;
    ldap_set_option(handle, LDAP_OPT_PROTOCOL_VERSION, &version);
    ldap_set_option(handle, LDAP_OPT_DEREF, &aliases);
    return StatusOf(ldap_set_option(handle, LDAP_OPT_REFERRALS, LDAP_OPT_OFF));
  }

  absl::Status RequestTls() {
    link.stream.BeginStep();
    const absl::Status status = StatusOf(ldap_extended_operation_s(
        handle, LDAP_EXOP_START_TLS, nullptr, nullptr, nullptr, nullptr, nullptr));
    if (status.ok()) return status;
    return absl::UnavailableError(absl::StrCat("StartTLS failed (", status.message(),
                                               "); check server_starttls and the port"));
  }
};

Connection::Connection(std::unique_ptr<State> state) : state_(std::move(state)) {}

Connection::~Connection() {
  state_->link.stream.StopWaiting();
  if (state_->handle != nullptr) ldap_unbind_ext(state_->handle, nullptr, nullptr);
}

absl::StatusOr<std::unique_ptr<Connection>> Connection::Open(const Settings& settings,
                                                             const Server& server,
                                                             client::Cancellation* cancel) {
  if (!AwaitLookup(InitializeLibldap, settings.timeout, cancel))
    return absl::UnavailableError("the lookup of this machine's own name timed out");
  std::unique_ptr<Connection> connection(
      new Connection(std::unique_ptr<State>(new State{{Stream(settings.timeout, cancel)}})));
  State& state = *connection->state_;
  RETURN_IF_ERROR(state.link.stream.Connect(server));
  RETURN_IF_ERROR(state.Attach());
  if (settings.transport == Settings::Transport::kStartTls) RETURN_IF_ERROR(state.RequestTls());
  if (settings.transport != Settings::Transport::kPlain)
    state.link.failure = state.link.stream.StartTls(settings, CertifiedName(settings, server));
  RETURN_IF_ERROR(state.link.failure);
  return connection;
}

absl::Status Connection::Bind(const std::string& dn, std::string password) {
  RETURN_IF_ERROR(state_->link.failure);
  state_->link.stream.BeginStep();
  berval secret = {password.size(), password.data()};
  const int result = ldap_sasl_bind_s(state_->handle, password.empty() ? "" : dn.c_str(),
                                      LDAP_SASL_SIMPLE, &secret, nullptr, nullptr, nullptr);
  absl::Status status = state_->StatusOf(result);
  // libldap would connect by itself after it has given up a connection.
  if (absl::IsUnavailable(status)) state_->link.failure = status;
  return status;
}

absl::StatusOr<std::vector<Entry>> Connection::Find(Search search) {
  RETURN_IF_ERROR(state_->link.failure);
  std::vector<char*> names(search.attributes.size() + 1);
  for (size_t i = 0; i < search.attributes.size(); ++i) names[i] = search.attributes[i].data();
  LDAP* const handle = state_->handle;
  LDAPMessage* response = nullptr;
  state_->link.stream.BeginStep();
  const int result = ldap_search_ext_s(
      handle, search.base.c_str(), search.subtree ? LDAP_SCOPE_SUBTREE : LDAP_SCOPE_BASE,
      search.filter.c_str(), names.data(), 0, nullptr, nullptr, nullptr, search.limit, &response);
  const absl::Status status = state_->StatusOf(result);
  if (absl::IsUnavailable(status)) state_->link.failure = status;
  std::vector<Entry> entries;
  for (LDAPMessage* found = response == nullptr ? nullptr : ldap_first_entry(handle, response);
       found != nullptr; found = ldap_next_entry(handle, found)) {
    Entry& entry = entries.emplace_back(Entry{TakeText(ldap_get_dn(handle, found))});
    for (const std::string& name : search.attributes) {
      berval** const values = ldap_get_values_len(handle, found, name.c_str());
      for (berval** value = values; value != nullptr && *value != nullptr; ++value)
        entry.values.emplace(name, std::string((*value)->bv_val, (*value)->bv_len));
      ldap_value_free_len(values);
    }
  }
  ldap_msgfree(response);
  const bool at_limit = search.limit > 0 && std::ssize(entries) == search.limit;
  if (result != LDAP_SIZELIMIT_EXCEEDED || !at_limit) RETURN_IF_ERROR(status);
  return entries;
}

}  // namespace ballast::s3::ldap
