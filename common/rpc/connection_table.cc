// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/connection_table.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/types/node_addresses.h"

namespace ballast {
namespace {

bool IsClient(const Peer& peer) {
  return peer.signs_calls ||
         (peer.certificate.has_value() && peer.certificate->holder.role == Role::kClient);
}

}  // namespace

std::optional<ConnectionTable::Id> ConnectionTable::Add(Id id, const std::string& address,
                                                        SteadyTime now) {
  CHECK(by_address_.emplace(address, id).second);
  connections_[id] = {.address = address, .silent_since = now, .admitted = std::nullopt};
  anonymous_[std::string(HostOfAddress(address))].insert(id);
  if (++anonymous_count_ <= limits_.anonymous_max) return std::nullopt;
  const auto busiest =
      std::max_element(anonymous_.begin(), anonymous_.end(), [](const auto& a, const auto& b) {
        if (a.second.size() != b.second.size()) return a.second.size() < b.second.size();
        return *a.second.begin() > *b.second.begin();
      });
  return *busiest->second.begin();
}

void ConnectionTable::ForgetAnonymous(Id id, const Connection& connection) {
  const auto host = anonymous_.find(std::string(HostOfAddress(connection.address)));
  host->second.erase(id);
  if (host->second.empty()) anonymous_.erase(host);
  --anonymous_count_;
}

void ConnectionTable::Remove(Id id) {
  const Connection& connection = connections_.at(id);
  if (!connection.admitted.has_value()) {
    ForgetAnonymous(id, connection);
  } else if (IsClient(*connection.admitted)) {
    --client_count_;
  }
  by_address_.erase(connection.address);
  connections_.erase(id);
}

std::optional<ConnectionTable::Id> ConnectionTable::Find(absl::string_view address) const {
  const auto found = by_address_.find(address);
  if (found == by_address_.end()) return std::nullopt;
  return found->second;
}

void ConnectionTable::OnFirstByte(Id id) { connections_.at(id).silent_since.reset(); }

bool ConnectionTable::Admit(Id id, const Peer& peer) {
  Connection& connection = connections_.at(id);
  if (connection.admitted.has_value()) return true;
  if (connections_.size() - anonymous_count_ >= limits_.admitted_max ||
      (IsClient(peer) && client_count_ >= limits_.admitted_max * 3 / 4)) {
    return false;
  }
  ForgetAnonymous(id, connection);
  connection.admitted = peer;
  if (IsClient(peer)) ++client_count_;
  return true;
}

std::vector<ConnectionTable::Id> ConnectionTable::PlanLockOut(const ProcessSecurity& security,
                                                              absl::Time now) const {
  std::vector<Id> refused;
  for (const auto& [id, connection] : connections_) {
    if (connection.admitted.has_value() && !connection.admitted->signs_calls &&
        !Authenticate(*connection.admitted, security, now).ok()) {
      refused.push_back(id);
    }
  }
  return refused;
}

std::vector<ConnectionTable::Id> ConnectionTable::PlanEviction(
    SteadyTime now, const std::function<uint64_t(Id)>& received_bytes) const {
  std::vector<Id> evicted;
  std::vector<std::pair<uint64_t, Id>> senders;
  uint64_t total_bytes = 0;
  for (const auto& [host, ids] : anonymous_) {
    for (const Id id : ids) {
      const std::optional<SteadyTime> silent_since = connections_.at(id).silent_since;
      if (!silent_since.has_value()) {
        total_bytes += senders.emplace_back(received_bytes(id), id).first;
      } else if (now - *silent_since > limits_.first_byte_timeout) {
        evicted.push_back(id);
      }
    }
  }
  std::sort(senders.begin(), senders.end());
  for (; total_bytes > limits_.anonymous_bytes_max; senders.pop_back()) {
    total_bytes -= senders.back().first;
    evicted.push_back(senders.back().second);
  }
  return evicted;
}

}  // namespace ballast
