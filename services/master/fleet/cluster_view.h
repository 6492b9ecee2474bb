// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/types/cluster/class_map.h"
#include "common/types/cluster/server_place.h"
#include "common/types/ids.h"
#include "common/types/limits.h"

namespace ballast::master {

class Copysets;

// A chunk server as planners see it.
struct ServerView {
  ServerIndex server;
  std::string zone;  // empty is a zone too
  uint64_t capacity_bytes = 0;
  // As reported, plus what was promised and has not shown yet. Above the capacity if that was
  // lowered.
  uint64_t used_bytes = 0;
  double utilization_pct = 0;  // as reported, 0..100
  bool live = false;           // alive or suspect: its replicas count
  bool alive = false;          // not only suspect
  bool away = false;           // suspect, and its process has probably ended
  bool accepts = false;        // may take new replicas: alive, active, sound, placement allowed
  bool draining = false;       // its replicas are to go elsewhere
  bool managed = true;         // false: placement is not allowed; planners leave it alone
  bool overfull = false;       // it reports more used bytes than its capacity, which was lowered
  std::string domain = {};     // what fails together, for fragments: the zone, or else the host
  uint64_t available_bytes = UINT64_MAX;  // the longest chunk that it would accept
  Tier tier = 0;

  // Of what planners count as used; a server without capacity is full.
  double fill_pct() const {
    return capacity_bytes == 0
               ? 100
               : 100 * static_cast<double>(used_bytes) / static_cast<double>(capacity_bytes);
  }
  uint64_t free_bytes() const {
    return capacity_bytes > used_bytes ? capacity_bytes - used_bytes : 0;
  }
  uint64_t writable_bytes() const { return std::min(free_bytes(), available_bytes); }
  // Whether data of its class that is elsewhere may move here. A tenth stays free for new objects.
  bool TakesBack(uint64_t bytes) const {
    return accepts && !draining && writable_bytes() >= bytes + capacity_bytes / 10;
  }
  friend bool operator==(const ServerView&, const ServerView&) = default;
};

// All registered servers at one moment: an immutable value, the input of planners. Copies share it.
class ClusterView {
 public:
  explicit ClusterView(std::vector<ServerView> servers,
                       std::shared_ptr<const Copysets> copysets = nullptr, ClassMap classes = {})
      : all_(std::make_shared<const All>(std::move(servers), std::move(classes))),
        copysets_(std::move(copysets)) {}

  const ClassMap& classes() const { return all_->classes; }
  // Whether the class keeps its data on the server at this position. These servers are its *home*.
  bool IsHome(StorageClass of, size_t position) const {
    return classes().IsHome(of, at(position).tier);
  }
  // The zones of the servers in its home that are to stay, dead ones included.
  size_t HomeZones(StorageClass of) const { return HomeOf(of).zones; }
  // Whether ServerView::TakesBack can be true in its home.
  bool HomeTakesBack(StorageClass of) const { return HomeOf(of).takes_back; }

  // Null in a small cluster.
  const Copysets* copysets() const { return copysets_.get(); }

  const std::vector<ServerView>& servers() const { return all_->servers; }
  size_t size() const { return all_->servers.size(); }
  const ServerView& at(size_t position) const { return all_->servers[position]; }

  // Position in servers(), -1 if it is not there. O(1).
  int PositionOf(ServerIndex server) const {
    return server.value() < all_->position.size() ? all_->position[server.value()] : -1;
  }
  const ServerView* Find(ServerIndex server) const {
    const int position = PositionOf(server);
    return position < 0 ? nullptr : &at(static_cast<size_t>(position));
  }
  // A small number for the zone of the server at this position; equal zones have equal numbers.
  uint32_t ZoneAt(size_t position) const { return all_->zone[position]; }
  // Likewise for its domain.
  uint32_t DomainAt(size_t position) const { return all_->domain[position]; }
  // SpreadLimit over the servers in the class's home that are to stay, dead ones included, or over all servers if
  // those are too few. Requires: at most kFragmentsMax.
  uint32_t FragmentsPerDomain(uint32_t fragments, StorageClass of = {}) const {
    return (HomeOf(of).disks >= fragments ? HomeOf(of) : all_->homes[0]).per_domain[fragments];
  }
  // Of the servers that take replicas, 0..1.
  double free_share() const { return all_->free_bytes / std::max(all_->capacity_bytes, 1.0); }
  // True if a server in a zone that is not among `zones` takes replicas and has room for `bytes`.
  // O(zones given, squared).
  bool HasRoomOutside(absl::Span<const uint32_t> zones, uint64_t bytes) const {
    for (const auto& [room, zone] : all_->roomiest) {
      if (room < bytes) return false;
      if (std::find(zones.begin(), zones.end(), zone) == zones.end()) return true;
    }
    return false;
  }

 private:
  struct Home {
    uint32_t disks = 0;
    size_t zones = 0;
    bool takes_back = false;
    std::array<uint32_t, kFragmentsMax + 1> per_domain{};
  };
  struct All {
    All(std::vector<ServerView> of, ClassMap their_classes)
        : servers(std::move(of)), classes(std::move(their_classes)) {
      uint32_t last = 0;
      for (const ServerView& server : servers) {
        last = std::max(last, server.server.value());
      }
      position.assign(last + 1, -1);
      zone.reserve(servers.size());
      absl::flat_hash_map<absl::string_view, uint32_t> zones;
      for (size_t i = 0; i < servers.size(); ++i) {
        position[servers[i].server.value()] = static_cast<int32_t>(i);
        const auto number = static_cast<uint32_t>(zones.size());
        zone.push_back(zones.try_emplace(servers[i].zone, number).first->second);
        if (zone[i] == roomiest.size()) roomiest.emplace_back(0, number);
        if (servers[i].accepts && !servers[i].draining) {
          uint64_t& room = roomiest[zone[i]].first;
          room = std::max(room, servers[i].writable_bytes());
          free_bytes += static_cast<double>(servers[i].free_bytes());
          capacity_bytes += static_cast<double>(servers[i].capacity_bytes);
        }
      }
      std::sort(roomiest.rbegin(), roomiest.rend());
      FindDomains();
    }

    void FindDomains() {
      absl::flat_hash_map<absl::string_view, uint32_t> numbers;
      std::array<bool, kTiers> used = {true};
      for (const ServerView& server : servers) {
        domain.push_back(numbers.try_emplace(server.domain, numbers.size()).first->second);
        used[server.tier] = true;
      }
      for (Tier tier = 0; tier < kTiers; ++tier) {
        if (used[tier]) homes[tier] = FindHome(tier, numbers.size());
      }
    }

    Home FindHome(Tier tier, size_t domains) const {
      Home home;
      std::vector<uint32_t> disks(domains);
      std::vector<bool> zones(roomiest.size());
      for (size_t i = 0; i < servers.size(); ++i) {
        const ServerView& server = servers[i];
        if (!server.managed || server.draining || (tier != 0 && server.tier != tier)) continue;
        ++home.disks;
        ++disks[domain[i]];
        zones[zone[i]] = true;
        home.takes_back |= server.TakesBack(1);
      }
      home.zones = static_cast<size_t>(std::count(zones.begin(), zones.end(), true));
      for (uint32_t n = 0; n <= kFragmentsMax; ++n) home.per_domain[n] = SpreadLimit(disks, n);
      return home;
    }

    const std::vector<ServerView> servers;
    const ClassMap classes;
    std::vector<int32_t> position;  // by server index
    std::vector<uint32_t> zone;     // by position
    std::vector<uint32_t> domain;   // by position
    std::array<Home, kTiers> homes;
    // Of each zone: room on the server there that takes replicas and has most of it. Most first.
    std::vector<std::pair<uint64_t, uint32_t>> roomiest;
    double free_bytes = 0;
    double capacity_bytes = 0;
  };

  const Home& HomeOf(StorageClass of) const { return all_->homes[classes().tier(of)]; }

  std::shared_ptr<const All> all_;
  std::shared_ptr<const Copysets> copysets_;
};

}  // namespace ballast::master
