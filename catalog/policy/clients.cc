// SPDX-License-Identifier: Apache-2.0
#include "catalog/policy/clients.h"

#include <string>

#include "absl/strings/match.h"
#include "catalog/policy/pattern.h"

namespace ballast::s3::iam {
namespace {

using Basis = Decision::Basis;

size_t PolicyBytesOf(const AccessRequest& request) {
  const Principal& principal = request.principal;
  size_t bytes = 0;
  for (const auto* policy : {&request.access.policy, &principal.policy, &principal.key_policy,
                             &principal.session_policy}) {
    if (*policy != nullptr) bytes += (*policy)->text.size();
  }
  for (const AttachedPolicy& attached : principal.attached) bytes += attached.policy->text.size();
  return bytes;
}

// Some operations need only that no Deny matches, and some a right from an administrator.
int Leniency(const Decision& decision) {
  if (decision.forbidden()) return decision.statement != nullptr ? 0 : 1;
  if (!decision.allowed) return 2;
  const bool by_identity = decision.basis == Basis::kStore ||
                           decision.basis == Basis::kUserPolicy ||
                           decision.basis == Basis::kNamedPolicy;
  return by_identity ? 4 : 3;
}

}  // namespace

Decision DecideForAllClients(AccessRequest& request, absl::FunctionRef<Decision()> decide) {
  const DecisionBudget budget(PolicyBytesOf(request));
  Context& context = request.context;
  const auto named = context.find(kClientAddressesKey);
  if (named == context.end() || !NeedsContext(request.principal, request.access)) return decide();
  if (named->second.size() > kClientAddressesMax) {
    DecisionBudget::Spend(DecisionBudget::StepsLeft() + 1);
    return decide();
  }
  Decision strictest = decide();
  if (const auto secure = context.find(kClientsSecureKey); secure != context.end()) {
    context["aws:securetransport"] = secure->second;
    context.erase("s3:tlsversion");
  }
  for (const std::string& address : named->second) {
    context["aws:sourceip"] = {address};
    const Decision decision = decide();
    if (Leniency(decision) < Leniency(strictest)) strictest = decision;
  }
  return strictest;
}

void AddUnknownClient(Context& context) {
  // No host has these (RFC 7600, RFC 6666). A policy for all addresses may name only one family.
  const auto peer = context.find("aws:sourceip");
  const bool ipv6 = peer != context.end() && absl::StrContains(peer->second.front(), ':');
  context[kClientAddressesKey].emplace_back(ipv6 ? "100::" : "192.0.0.8");
}

}  // namespace ballast::s3::iam
