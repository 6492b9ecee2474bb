// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/ldap/connection.h"

#include <lber.h>
#include <ldap.h>
#include <openldap.h>

#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "gateway/s3/ldap/resolver.h"
#include "gateway/s3/ldap/stream.h"

namespace ballast::s3::ldap {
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
