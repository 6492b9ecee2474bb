// SPDX-License-Identifier: Apache-2.0
// Older releases of gRPC resolve all host names of a process on a few threads with one queue each. A
// name server that does not respond for the name of a lost machine would thus delay the connections
// to all others, and with them an election. gRPC has no interface for another resolver, so the servers'
// programs replace getaddrinfo. The replacement differs from the system's only on those threads.
#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>

#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/rpc/peers/address_lookups.h"

namespace ballast {
namespace {

int SystemLookup(const char* host, const char* port, const addrinfo* hints, addrinfo** found) {
  static const auto kFunction =
      reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
  return kFunction(host, port, hints, found);
}

bool IsOnExecutorOfGrpc() {
  char name[16] = {};
  pthread_getname_np(pthread_self(), name, sizeof name);
  return absl::StartsWith(name, "resolver-exec") || absl::StartsWith(name, "default-exec");
}

std::vector<TcpEndpoint> FindPromptly(const char* host) {
  static auto* const kLookups = new AddressLookups([](absl::string_view address) {
    pthread_setname_np(pthread_self(), "lookup");  // a new thread has the name of its parent
    return ResolveTcpAddress(address);
  });
  return kLookups->FindPromptly(absl::StrCat(host, ":0"));
}

// The system makes each part of the list, so that freeaddrinfo can free it.
int PromptLookup(const char* host, const char* port, const addrinfo& hints, addrinfo** found) {
  addrinfo numeric = hints;
  numeric.ai_flags |= AI_NUMERICHOST;
  if (SystemLookup(host, port, &numeric, found) == 0) return 0;
  *found = nullptr;
  addrinfo** end = found;
  for (const TcpEndpoint& endpoint : FindPromptly(host)) {
    std::string ip(absl::StripSuffix(absl::StripPrefix(endpoint.Host(), "["), "]"));
    if (endpoint.scope != 0) absl::StrAppend(&ip, "%", endpoint.scope);
    if (SystemLookup(ip.c_str(), port, &numeric, end) != 0) *end = nullptr;
    while (*end != nullptr) end = &(*end)->ai_next;
  }
  return *found == nullptr ? EAI_NONAME : 0;
}

}  // namespace
}  // namespace ballast

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the system's names are reserved
int getaddrinfo(const char* host, const char* port, const addrinfo* hints, addrinfo** found) {
  return host != nullptr && hints != nullptr && ballast::IsOnExecutorOfGrpc()
             ? ballast::PromptLookup(host, port, *hints, found)
             : ballast::SystemLookup(host, port, hints, found);
}
