// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/chunks/chunk_world.h"

#include <algorithm>
#include <map>

#include "common/types/error.h"

namespace ballast::testing {

absl::StatusOr<uint32_t> SimShardctl::Register(const std::string& server_id,
                                               const std::string& address, const std::string& zone,
                                               uint64_t boot_epoch) {
  for (v1::RegisteredServer& server : *registry_.mutable_servers()) {
    if (server.server_id() != server_id) {
      continue;
    }
    if (server.state() == v1::SERVER_STATE_REMOVED) {
      return MakeError(v1::REASON_UNKNOWN_SERVER, "this server was removed");
    }
    if (boot_epoch < server.boot_epoch()) {
      return MakeError(v1::REASON_STALE_BOOT, "a later boot is registered");
    }
    if (boot_epoch == server.boot_epoch() && address != server.address()) {
      return MakeError(v1::REASON_DUPLICATE_SERVER, "a copy of its folder?");
    }
    server.set_boot_epoch(boot_epoch);
    server.set_address(address);
    registry_.set_version(registry_.version() + 1);
    return server.server_index();
  }
  v1::RegisteredServer& server = *registry_.add_servers();
  server.set_server_id(server_id);
  server.set_server_index(static_cast<uint32_t>(registry_.servers_size()));
  server.set_address(address);
  server.set_zone(zone);
  server.set_state(v1::SERVER_STATE_ACTIVE);
  server.set_boot_epoch(boot_epoch);
  registry_.set_version(registry_.version() + 1);
  return server.server_index();
}

void SimShardctl::SetState(const std::string& server_id, v1::ServerState state) {
  for (v1::RegisteredServer& server : *registry_.mutable_servers()) {
    if (server.server_id() == server_id && server.state() != state) {
      server.set_state(state);
      registry_.set_version(registry_.version() + 1);
    }
  }
}

void SimShardctl::SetProtection(v1::Protection protection) {
  v1::Settings& settings = *registry_.mutable_settings();
  if (protection.bucket().empty()) {
    settings.set_default_replicas(protection.failures() + 1);
    protection.clear_failures();
  }
  std::map<std::string, v1::Protection> by_bucket = {{"", {}}};
  for (const v1::Protection& old : settings.protections()) by_bucket[old.bucket()] = old;
  by_bucket[protection.bucket()] = protection;
  settings.clear_protections();
  for (const auto& [bucket, one] : by_bucket) *settings.add_protections() = one;
  registry_.set_version(registry_.version() + 1);
}

void SimShardctl::SetClass(const v1::ClassRule& rule) {
  auto& classes = *registry_.mutable_settings()->mutable_classes();
  const auto old = std::ranges::find(classes, rule.name(), &v1::ClassRule::name);
  *(old == classes.end() ? classes.Add() : &*old) = rule;
  registry_.set_version(registry_.version() + 1);
}

void SimShardctl::SetLabel(const std::string& server_id, const std::string& label) {
  for (v1::RegisteredServer& server : *registry_.mutable_servers()) {
    if (server.server_id() != server_id || server.label() == label) continue;
    server.set_label(label);
    registry_.set_version(registry_.version() + 1);
  }
}

void SimShardctl::RemoveProtection(const std::string& bucket) {
  auto& protections = *registry_.mutable_settings()->mutable_protections();
  protections.erase(std::remove_if(protections.begin(), protections.end(),
                                   [&](const auto& one) { return one.bucket() == bucket; }),
                    protections.end());
  registry_.set_version(registry_.version() + 1);
}

}  // namespace ballast::testing
