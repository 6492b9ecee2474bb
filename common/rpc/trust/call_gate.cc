// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/trust/call_gate.h"

#include <grpc/grpc.h>
#include <grpc/grpc_security.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/server_interceptor.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_replace.h"
#include "common/base/check.h"
#include "common/env/clock.h"
#include "common/rpc/peers/dialing.h"
#include "common/rpc/rpc_limits.h"
#include "common/rpc/trust/process_security.h"
#include "common/security/tls_stream.h"

// gRPC's C interface is used where the C++ one lacks something: a metadata processor for plain text,
// and server certificates that change.

namespace ballast {
namespace {

// --- who calls -----------------------------------------------------------------------------------

constexpr size_t kCachedCertificatesMax = 4096;

// Parsing a certificate costs several times as much as a call.
std::optional<security::CertificateInfo> ReadCachedCertificate(absl::string_view pem) {
  struct Cache {
    absl::Mutex mu;
    absl::flat_hash_map<std::string, security::CertificateInfo> by_pem ABSL_GUARDED_BY(mu);
  };
  static auto* const cache = new Cache;
  {
    absl::ReaderMutexLock lock(&cache->mu);
    const auto found = cache->by_pem.find(pem);
    if (found != cache->by_pem.end()) return found->second;
  }
  const absl::StatusOr<security::CertificateInfo> info =
      security::ReadCertificate(std::string(pem));
  if (!info.ok()) return std::nullopt;
  absl::MutexLock lock(&cache->mu);
  if (cache->by_pem.size() >= kCachedCertificatesMax) cache->by_pem.clear();
  cache->by_pem.emplace(pem, *info);
  return *info;
}

absl::string_view PropertyOf(const grpc_auth_context* context, const char* name) {
  grpc_auth_property_iterator all = grpc_auth_context_find_properties_by_name(context, name);
  const grpc_auth_property* const first = grpc_auth_property_iterator_next(&all);
  return first == nullptr ? "" : absl::string_view(first->value, first->value_length);
}

// The handshake has verified the certificate.
Peer TlsPeerOf(const grpc_auth_context* context) {
  const absl::string_view pem = PropertyOf(context, GRPC_X509_PEM_CERT_PROPERTY_NAME);
  return {.transport = Transport::kTls,
          .certificate = pem.empty() ? std::nullopt : ReadCachedCertificate(pem)};
}

using AuthContext = std::unique_ptr<grpc_auth_context, decltype(&grpc_auth_context_release)>;

// Null for a call within the process.
AuthContext AuthContextOf(const grpc::ServerContextBase& context) {
  grpc_call* const call = const_cast<grpc::ServerContextBase&>(context).c_call();
  return {call == nullptr ? nullptr : grpc_call_auth_context(call), &grpc_auth_context_release};
}

// Empty for plain text and for a call within the process.
std::optional<Peer> TlsPeerOf(const grpc::ServerContextBase& context) {
  const AuthContext auth = AuthContextOf(context);
  if (auth == nullptr) return std::nullopt;
  if (PropertyOf(auth.get(), GRPC_TRANSPORT_SECURITY_TYPE_PROPERTY_NAME) !=
      GRPC_SSL_TRANSPORT_SECURITY_TYPE) {
    return std::nullopt;
  }
  return TlsPeerOf(auth.get());
}

absl::Status AuthenticateNow(const Peer& peer) {
  return Authenticate(peer, *CurrentSecurity(), RealClock().WallNow());
}

// From "ipv4:10.0.0.1:80" or "ipv6:%5Bfe80::1%252%5D:80" to the form of TcpEndpoint::ToString.
std::string AddressOf(absl::string_view uri) {
  uri.remove_prefix(uri.find(':') + 1);
  if (uri.find('%') == absl::string_view::npos) return std::string(uri);
  std::string address = absl::StrReplaceAll(uri, {{"%5B", "["}, {"%5D", "]"}});
  if (const size_t scope = address.find('%'); scope != std::string::npos) {
    address.erase(scope, address.find(']') - scope);
  }
  return address;
}

// --- calls in flight -----------------------------------------------------------------------------

bool IsPublic(const MethodRule* rule) {
  return rule != nullptr &&
         (rule->audience == Audience::kEverybody || rule->audience == Audience::kNewcomers);
}

struct Budget {
  int calls_max = kAnonymousCallsInFlightMax;
  std::atomic<int> calls = 0;
};

// Calls between servers have no budget: refusing them under load would turn it into a failure.
class Budgets {
 public:
  Budgets() {
    shared_.calls_max = kCallsInFlightMax;
    // NOLINTNEXTLINE(clang-analyzer-core.NullDereference): it takes the address of a rule for null
    for (const MethodRule& rule : MethodRules()) {
      if (IsPublic(&rule)) {
        separate_.try_emplace(&rule);
      }
    }
  }

  Budget* Of(const MethodRule* rule) {
    if (rule == nullptr || rule->audience == Audience::kNodes) return nullptr;
    const auto found = separate_.find(rule);
    return found == separate_.end() ? &shared_ : &found->second;
  }

 private:
  Budget shared_;
  std::map<const MethodRule*, Budget> separate_;
};

// Lives as long as its call. An interceptor would too, but slows down each operation of the call.
class CountedContext final : public grpc::CallbackServerContext {
 public:
  ~CountedContext() override {
    if (budget_ != nullptr) --budget_->calls;
  }
  void ChargeTo(Budget* budget) {
    budget_ = budget;
    if (budget_ != nullptr) ++budget_->calls;
  }

  PortListener* listener() const { return listener_; }
  void set_listener(PortListener& listener) { listener_ = &listener; }

 private:
  PortListener* listener_ = nullptr;
  Budget* budget_ = nullptr;
};

class CountedContextAllocator final : public grpc::ContextAllocator {
 public:
  grpc::CallbackServerContext* NewCallbackServerContext() override { return new CountedContext; }
  grpc::GenericCallbackServerContext* NewGenericCallbackServerContext() override {
    return new grpc::GenericCallbackServerContext;
  }
  void Release(grpc::CallbackServerContext* context) override { delete context; }
  void Release(grpc::GenericCallbackServerContext* context) override { delete context; }
};

// Sees each admitted call just before its handler. Unlike the gate, it is told the peer's address.
// The gate sees a unary call when its headers arrive, and the caller can delay the message for any time.
class CallObserver final : public grpc::experimental::ServerInterceptorFactoryInterface {
 public:
  CallObserver(PortListener& listener, std::shared_ptr<Budgets> budgets)
      : listener_(listener), budgets_(std::move(budgets)) {}

  grpc::experimental::Interceptor* CreateServerInterceptor(
      grpc::experimental::ServerRpcInfo* call) override {
    grpc::ServerContextBase& context = *call->server_context();
    const MethodRule* const rule = FindMethodRule(call->method());
    const std::optional<Peer> peer = TlsPeerOf(context);
    const bool is_signed = rule != nullptr && rule->takes_access_keys && IsSignedCall(context);
    if (peer.has_value() && (peer->certificate.has_value() || !is_signed)) {
      if (AuthenticateNow(*peer).ok()) {
        listener_.OnCertifiedCall(AddressOf(context.peer()), *peer);
      } else if (!IsPublic(rule)) {  // those pass the gate without a valid certificate
        Refuse(context);
      }
    }
    if (auto* const counted = dynamic_cast<CountedContext*>(&context)) {
      counted->ChargeTo(budgets_->Of(rule));
      counted->set_listener(listener_);
    }
    return nullptr;
  }

 private:
  // gRPC runs the handler in any case. It can then send no response, and without the cluster id in
  // the metadata, or a role from CallerOf, it changes nothing.
  void Refuse(grpc::ServerContextBase& context) {
    listener_.Disconnect(AddressOf(context.peer()));
    const_cast<std::multimap<grpc::string_ref, grpc::string_ref>&>(context.client_metadata())
        .clear();
  }

  PortListener& listener_;
  const std::shared_ptr<Budgets> budgets_;
};

// --- the gate ------------------------------------------------------------------------------------

absl::string_view ViewOf(const grpc_slice& slice) {
  return {reinterpret_cast<const char*>(GRPC_SLICE_START_PTR(slice)), GRPC_SLICE_LENGTH(slice)};
}

// One for each transport. Owned by gRPC's credentials.
class Gate {
 public:
  Gate(Transport transport, std::shared_ptr<Budgets> budgets)
      : transport_(transport), budgets_(std::move(budgets)) {}

  static void Process(void* gate, grpc_auth_context* context, const grpc_metadata* metadata,
                      size_t count, grpc_process_auth_metadata_done_cb done, void* call) {
    const MethodRule* rule = nullptr;
    for (const grpc_metadata& entry : absl::MakeSpan(metadata, count)) {
      if (ViewOf(entry.key) == ":path") {
        rule = FindMethodRule(ViewOf(entry.value));
        break;
      }
    }
    const bool is_signed = std::any_of(metadata, metadata + count, [](const grpc_metadata& entry) {
      return ViewOf(entry.key) == kAccessKeyMetadata;
    });
    const absl::Status status = static_cast<Gate*>(gate)->Check(rule, context, is_signed);
    done(call, nullptr, 0, nullptr, 0, static_cast<grpc_status_code>(status.code()),
         std::string(status.message()).c_str());
  }

  // gRPC calls it before each handshake, and once at the start.
  static grpc_ssl_certificate_config_reload_status FetchCertificate(
      void* gate, grpc_ssl_server_certificate_config** config) {
    std::optional<security::Credentials>& served = static_cast<Gate*>(gate)->served_;
    const std::shared_ptr<const ProcessSecurity> security = CurrentSecurity();
    const security::Credentials& wanted =
        security->credentials.has_value() ? *security->credentials : PlaceholderCredentials();
    if (served == wanted) return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_UNCHANGED;
    served = wanted;
    security::UseAes128InNextTlsContext();  // gRPC creates it on return
    const grpc_ssl_pem_key_cert_pair pair = {wanted.key.c_str(), wanted.certificate.c_str()};
    *config = grpc_ssl_server_certificate_config_create(wanted.authority.c_str(), &pair, 1);
    return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_NEW;
  }

 private:
  absl::Status Check(const MethodRule* rule, const grpc_auth_context* context,
                     bool is_signed) const {
    Peer peer = transport_ == Transport::kTls ? TlsPeerOf(context) : Peer{transport_, std::nullopt};
    peer.signs_calls = is_signed;
    absl::Status status = Authorize(rule, peer, *CurrentSecurity(), RealClock().WallNow());
    const Budget* const budget = budgets_->Of(rule);
    if (status.ok() && budget != nullptr && budget->calls >= budget->calls_max) {
      return absl::UnavailableError("the server has too many requests in flight; retry later");
    }
    return status;
  }

  const Transport transport_;
  const std::shared_ptr<Budgets> budgets_;
  std::optional<security::Credentials> served_;  // gRPC serializes FetchCertificate
};

grpc_server_credentials* NewCredentials(Transport transport, std::shared_ptr<Budgets> budgets) {
  auto* const gate = new Gate(transport, std::move(budgets));
  grpc_server_credentials* const credentials =
      transport != Transport::kTls
          ? grpc_insecure_server_credentials_create()
          : grpc_ssl_server_credentials_create_with_options(
                grpc_ssl_server_credentials_create_options_using_config_fetcher(
                    GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_AND_VERIFY, &Gate::FetchCertificate, gate));
  grpc_server_credentials_set_auth_metadata_processor(
      credentials, {.process = &Gate::Process,
                    .destroy = [](void* state) { delete static_cast<Gate*>(state); },
                    .state = gate});
  return credentials;
}

class GatedCredentials final : public grpc::ServerCredentials {
 public:
  void SetAuthMetadataProcessor(const std::shared_ptr<grpc::AuthMetadataProcessor>&) override {
    CHECK(false) << "the gate is the processor";
  }

#if BALLAST_GRPC_MINOR >= 63
  GatedCredentials(Transport transport, std::shared_ptr<Budgets> budgets)
      : ServerCredentials(NewCredentials(transport, std::move(budgets))) {}
#else
  GatedCredentials(Transport transport, std::shared_ptr<Budgets> budgets)
      : credentials_(NewCredentials(transport, std::move(budgets))) {}
  ~GatedCredentials() override { grpc_server_credentials_release(credentials_); }

 private:
  int AddPortToServer(const std::string& address, grpc_server* server) override {
    return grpc_server_add_http2_port(server, address.c_str(), credentials_);
  }

  grpc_server_credentials* const credentials_;
#endif
};

}  // namespace

PortListener::Handler InstallCallGate(grpc::ServerBuilder& builder, PortListener& listener) {
  using Acceptor = grpc::experimental::ExternalConnectionAcceptor;
  const auto budgets = std::make_shared<Budgets>();
  std::map<Transport, std::shared_ptr<Acceptor>> acceptors;
  for (const Transport transport :
       {Transport::kLocalPlainText, Transport::kOtherPlainText, Transport::kTls}) {
    acceptors[transport] = builder.experimental().AddExternalConnectionAcceptor(
        grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
        std::make_shared<GatedCredentials>(transport, budgets));
  }
  builder.SetContextAllocator(std::make_unique<CountedContextAllocator>());
  std::vector<std::unique_ptr<grpc::experimental::ServerInterceptorFactoryInterface>> observers;
  observers.push_back(std::make_unique<CallObserver>(listener, budgets));
  builder.experimental().SetInterceptorCreators(std::move(observers));
  return [acceptors](Transport transport, int socket) {
    Acceptor::NewConnectionParameters connection;
    connection.fd = socket;
    connection.listener_fd = socket;  // unused, but recent gRPC drops a connection without one
    acceptors.at(transport)->HandleNewConnection(&connection);
  };
}

Caller CallerOf(const grpc::ServerContextBase& context) {
  const std::optional<Peer> peer = TlsPeerOf(context);
  if (!peer.has_value()) return {.role = Role::kAdministrator, .principal_id = ""};
  if (!peer->certificate.has_value() || !AuthenticateNow(*peer).ok()) return {};
  return {.role = peer->certificate->holder.role, .principal_id = peer->certificate->holder.id};
}

bool IsSignedCall(const grpc::ServerContextBase& context) {
  return context.client_metadata().contains(kAccessKeyMetadata);
}

bool IsTlsCall(const grpc::ServerContextBase& context) { return TlsPeerOf(context).has_value(); }

void AdmitSignedCall(grpc::ServerContextBase& context) {
  const auto* const counted = dynamic_cast<CountedContext*>(&context);
  if (counted == nullptr || counted->listener() == nullptr) return;
  counted->listener()->OnCertifiedCall(AddressOf(context.peer()),
                                       {.certificate = std::nullopt, .signs_calls = true});
}

absl::Status RecheckCaller(const grpc::ServerContextBase& context) {
  const std::optional<Peer> peer = TlsPeerOf(context);
  return peer.has_value() && peer->certificate.has_value() ? AuthenticateNow(*peer)
                                                           : absl::OkStatus();
}

std::string CertificateOfCaller(const grpc::ServerContextBase& context) {
  const AuthContext auth = AuthContextOf(context);
  return auth == nullptr ? ""
                         : std::string(PropertyOf(auth.get(), GRPC_X509_PEM_CERT_PROPERTY_NAME));
}

}  // namespace ballast
