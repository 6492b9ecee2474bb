// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/command_ledger.h"

namespace ballast::master {

void CommandLedger::Erase(Orders& orders, Key key) {
  const auto it = orders.by_key.find(key);
  if (it != orders.by_key.end()) {
    orders.by_id.erase(it->second.command_id);
    orders.counts[static_cast<size_t>(key.kind)] -= it->second.failed ? 0 : 1;
    orders.by_key.erase(it);
  }
}

void CommandLedger::ForgetFailed(Orders& orders, ChunkHandle handle) {
  for (const CommandKind kind : {CommandKind::kVerify, CommandKind::kDelete, CommandKind::kKeep}) {
    const auto it = orders.by_key.find({kind, handle});
    if (it != orders.by_key.end() && it->second.failed) {
      orders.by_key.erase(it);  // by_id and counts are without it already
    }
  }
}

uint64_t CommandLedger::TryBegin(ServerIndex server, CommandKind kind, ChunkHandle handle,
                                 size_t limit, SteadyTime now, absl::Duration timeout) {
  Orders& orders = servers_[server];
  const Key key{kind, handle};
  if (const auto same = orders.by_key.find(key); same != orders.by_key.end()) {
    if (now < same->second.until) {
      return 0;
    }
    Erase(orders, key);
  }
  if (orders.counts[static_cast<size_t>(kind)] >= limit) {
    return 0;
  }
  const uint64_t id = ++last_id_;
  orders.by_key.emplace(key, Sent{id, now + timeout});
  orders.by_id.emplace(id, key);
  ++orders.counts[static_cast<size_t>(kind)];
  return id;
}

void CommandLedger::Tick(SteadyTime now) {
  for (auto& [server, orders] : servers_) {
    for (auto it = orders.by_key.begin(); it != orders.by_key.end();) {
      const auto& [key, sent] = *it++;
      if (sent.until <= now) Erase(orders, key);
    }
  }
  if (now - marked_at_ >= kCheckAgeMax / 2) {
    last_old_id_ = marked_id_;
    marked_id_ = last_id_;
    marked_at_ = now;
  }
}

std::optional<CommandLedger::Order> CommandLedger::Finish(ServerIndex server, uint64_t command_id,
                                                          bool done) {
  const auto orders = servers_.find(server);
  if (orders == servers_.end()) {
    return std::nullopt;
  }
  const auto it = orders->second.by_id.find(command_id);
  if (it == orders->second.by_id.end()) {
    return std::nullopt;
  }
  const Key key = it->second;
  if (done || key.kind == CommandKind::kReplicate) {
    Erase(orders->second, key);
    if (done && key.kind == CommandKind::kReplicate) {
      ForgetFailed(orders->second, key.handle);
    }
  } else {
    orders->second.by_id.erase(it);
    orders->second.by_key.at(key).failed = true;
    --orders->second.counts[static_cast<size_t>(key.kind)];
  }
  return Order{key.kind, key.handle};
}

void CommandLedger::Cancel(ServerIndex server, CommandKind kind, ChunkHandle handle) {
  if (const auto orders = servers_.find(server); orders != servers_.end()) {
    Erase(orders->second, {kind, handle});
  }
}

void CommandLedger::CancelAll(CommandKind kind, ShardId shard) {
  for (auto& [server, orders] : servers_) {
    auto it = orders.by_key.lower_bound({kind, ChunkHandle(shard, 0)});
    while (it != orders.by_key.end() && it->first.kind == kind &&
           it->first.handle.shard() == shard) {
      Erase(orders, (it++)->first);
    }
  }
}

bool CommandLedger::IsUnderWay(ServerIndex server, CommandKind kind, ChunkHandle handle) const {
  const auto orders = servers_.find(server);
  return orders != servers_.end() && orders->second.by_key.contains({kind, handle});
}

size_t CommandLedger::under_way(ServerIndex server, CommandKind kind) const {
  const auto orders = servers_.find(server);
  return orders == servers_.end() ? 0 : orders->second.counts[static_cast<size_t>(kind)];
}

}  // namespace ballast::master
