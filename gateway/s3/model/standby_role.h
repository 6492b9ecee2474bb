// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>

#include "client/admin/records.h"
#include "client/public/client.h"

// The record of this store's role in a switch (docs/internals/formats/standby_records.md).

namespace ballast::s3 {

inline constexpr char kStandbyDirectory[] = "s3/standby";
inline constexpr char kRoleRecord[] = "role";

// Empty unless this store has handed its writes to another, and that can be read now.
inline nlohmann::json ReadStandbyRole(client::Client& client) {
  const auto record = client::Records(client, kStandbyDirectory).Read(kRoleRecord);
  nlohmann::json role = nlohmann::json::parse(record.ok() ? record->text : "", nullptr, false);
  return role.is_object() && role["phase"] == "PHASE_STANDBY" ? role : nlohmann::json::object();
}

// That store's cluster id; empty if there is none.
inline std::string ReadSuccessor(client::Client& client) {
  nlohmann::json role = ReadStandbyRole(client);
  return role["peer"].is_string() ? role["peer"].get<std::string>() : "";
}

// Whether --only-new may have kept such an object from that store, which then lacks it without having deleted it.
inline bool PredatesSuccessor(client::Client& client, uint64_t modified_unix_ms) {
  nlohmann::json role = ReadStandbyRole(client);
  return role["rule"].is_object() && role["rule"]["since_unix_ms"] > modified_unix_ms;
}

}  // namespace ballast::s3
