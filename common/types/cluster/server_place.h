// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/cluster/nodes.h"
#include "protos/shardctl_service.pb.h"

namespace ballast {

// Where a chunk server is: its host, and its name on that host. Names repeat across hosts.

inline bool OnSameHost(absl::string_view a, absl::string_view b) {
  return HostOfAddress(a) == HostOfAddress(b);
}

// True if both have the same name, or without a name the same address, on one host: one of them is
// a new disk in the place of the other.
inline bool InSamePlace(const v1::RegisteredServer& a, const v1::RegisteredServer& b) {
  return a.name() == b.name() &&
         (a.name().empty() ? a.address() == b.address() : OnSameHost(a.address(), b.address()));
}

// The same host and the same zone: they fail together.
inline bool OnSameMachine(const v1::RegisteredServer& a, const v1::RegisteredServer& b) {
  return a.zone() == b.zone() && OnSameHost(a.address(), b.address());
}

// In avoid_server_ids, this prefix and a server's id stand for all servers of its machine.
inline constexpr absl::string_view kMachineOfPrefix = "machine/";
inline std::string MachineOfServer(absl::string_view server_id) {
  return absl::StrCat(kMachineOfPrefix, server_id);
}

// True if `server` has a name, and a later server is in the same place.
inline bool WasReplaced(const v1::Registry& registry, const v1::RegisteredServer& server) {
  return !server.name().empty() &&
         absl::c_any_of(registry.servers(), [&](const v1::RegisteredServer& other) {
           return other.server_index() > server.server_index() && InSamePlace(server, other);
         });
}

// The bytes of each disk, by failure domain.
using FailureDomains = std::vector<std::vector<uint64_t>>;

// The most fragments of one stripe that a domain holds if they are spread as evenly as possible, one
// to a disk. `disks`: the number in each domain.
inline uint32_t SpreadLimit(absl::Span<const uint32_t> disks, uint32_t fragments) {
  for (uint32_t limit = 1; limit < fragments; ++limit) {
    uint64_t places = 0;
    for (const uint32_t count : disks) places += std::min(count, limit);
    if (places >= fragments) return limit;
  }
  return fragments;
}

// The bytes of objects that fit; 1+m stands for replicas. If each position of the stripes adds up to
// `row` bytes, a disk can hold at most one row and a domain `per_domain` rows.
inline double UsableBytes(const FailureDomains& domains, ErasureProfile profile,
                          uint32_t per_domain) {
  constexpr int kBisections = 40;
  double fits = 0;
  double too_much = 0;
  for (const auto& disks : domains) {
    for (const uint64_t capacity : disks) too_much += static_cast<double>(capacity);
  }
  for (int i = 0; i < kBisections && too_much > 0; ++i) {
    const double row = (fits + too_much) / 2;
    double rows = 0;
    for (const auto& disks : domains) {
      double held = 0;
      for (const uint64_t capacity : disks) {
        held += std::min(static_cast<double>(capacity) / row, 1.0);
      }
      rows += std::min<double>(held, per_domain);
    }
    (rows >= profile.fragments() ? fits : too_much) = row;
  }
  return fits * profile.data;
}

}  // namespace ballast
