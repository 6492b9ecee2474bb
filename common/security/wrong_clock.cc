// SPDX-License-Identifier: Apache-2.0
#include "common/security/wrong_clock.h"

#include <openssl/x509.h>
#include <openssl/x509_vfy.h>

#include <mutex>
#include <optional>
#include <utility>

#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "common/base/uuid.h"
#include "common/security/certificates.h"

namespace ballast::security {
namespace {

// The name is not verified yet; the chain still has to lead to a trusted authority of that name.
bool NamesClusterAuthority(const X509* certificate) {
  char text[128] = {};
  X509_NAME_get_text_by_NID(X509_get_issuer_name(certificate), NID_commonName, text, sizeof text);
  absl::string_view name = text;
  return absl::ConsumePrefix(&name, "Ballast ") && IsUuid(name);
}

struct ExpiredNodes {
  absl::Mutex mu;
  std::optional<std::set<std::string>> refused ABSL_GUARDED_BY(mu);  // absent: all
};

// Never destroyed: gRPC's threads outlive main.
ExpiredNodes& TheExpiredNodes() {
  static auto* const nodes = new ExpiredNodes;
  return *nodes;
}

bool MayHaveExpired(const X509* certificate) {
  char name[128] = {};
  X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, name, sizeof name);
  const std::optional<Holder> holder = ParseCommonName(name);
  ExpiredNodes& nodes = TheExpiredNodes();
  absl::MutexLock lock(&nodes.mu);
  return holder.has_value() && holder->role == Role::kNode && nodes.refused.has_value() &&
         !nodes.refused->contains(holder->id);
}

void OnNewVerification(void* verification, void* /*data*/, CRYPTO_EX_DATA* /*all_data*/,
                       int /*index*/, long /*number*/, void* /*pointer*/) {
  auto* const context = static_cast<X509_STORE_CTX*>(verification);
  const X509* const peer = X509_STORE_CTX_get0_cert(context);
  if (peer != nullptr && NamesClusterAuthority(peer) &&
      (X509_cmp_current_time(X509_get0_notAfter(peer)) > 0 || MayHaveExpired(peer))) {
    X509_STORE_CTX_set_flags(context, X509_V_FLAG_NO_CHECK_TIME);
  }
}

}  // namespace

void AcceptCertificatesFromWrongClocks() {
  static std::once_flag once;
  std::call_once(once, [] {
    X509_STORE_CTX_get_ex_new_index(0, nullptr, OnNewVerification, nullptr, nullptr);
  });
}

void AcceptExpiredNodesExcept(std::set<std::string> revoked) {
  ExpiredNodes& nodes = TheExpiredNodes();
  absl::MutexLock lock(&nodes.mu);
  nodes.refused = std::move(revoked);
}

}  // namespace ballast::security
