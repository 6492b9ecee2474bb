// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/chunk_transport.h"

#include <algorithm>
#include <utility>

#include "common/types/cluster/server_place.h"
#include "common/types/limits.h"

namespace ballast::client {
namespace {

// By then the masters have missed the machine's heartbeats.
constexpr absl::Duration kSilentMachineMemory = absl::Seconds(10);

}  // namespace

void ServerHealth::Failed(const std::string& server_id, SteadyTime now) { Note(server_id, {now}); }

void ServerHealth::Failed(const v1::ReplicaLocation& server, SteadyTime now) {
  Note(server.server_id(), {now, server.address()});
}

void ServerHealth::FellSilent(const v1::ReplicaLocation& server, SteadyTime now) {
  Note(server.server_id(), {now, server.address(), /*silent=*/true});
}

void ServerHealth::Note(const std::string& server_id, Failure failure) {
  absl::MutexLock lock(&mu_);
  if (failed_.size() >= kServerIndexMax) {
    failed_.clear();
  }
  failed_[server_id] = std::move(failure);
}

void ServerHealth::Works(const std::string& server_id) {
  absl::MutexLock lock(&mu_);
  failed_.erase(server_id);
}

bool ServerHealth::FailedLately(const std::string& server_id, SteadyTime now) const {
  absl::MutexLock lock(&mu_);
  const auto it = failed_.find(server_id);
  return it != failed_.end() && now - it->second.when < memory_;
}

std::vector<std::string> ServerHealth::AllFailedLately(SteadyTime now) const {
  absl::MutexLock lock(&mu_);
  std::vector<std::string> ids;
  for (const auto& [id, failure] : failed_) {
    if (now - failure.when < memory_) {
      ids.push_back(id);
    }
  }
  return ids;
}

bool ServerHealth::IsStillSilent(const Failure& failure, SteadyTime now) const {
  return failure.silent && now - failure.when < std::min(memory_, kSilentMachineMemory);
}

bool ServerHealth::IsOnSilentHost(const v1::ReplicaLocation& server, SteadyTime now) const {
  absl::MutexLock lock(&mu_);
  return std::any_of(failed_.begin(), failed_.end(), [&](const auto& entry) {
    return IsStillSilent(entry.second, now) && OnSameHost(entry.second.address, server.address());
  });
}

std::vector<std::string> ServerHealth::ToAvoid(SteadyTime now) const {
  std::vector<std::string> ids = AllFailedLately(now);
  absl::MutexLock lock(&mu_);
  for (const auto& [id, failure] : failed_) {
    if (IsStillSilent(failure, now)) {
      ids.push_back(MachineOfServer(id));
    }
  }
  return ids;
}

}  // namespace ballast::client
