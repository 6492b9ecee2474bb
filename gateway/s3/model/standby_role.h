// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "client/admin/records.h"
#include "client/public/client.h"

// The record of this store's role in a switch (docs/internals/formats/standby_records.md).

namespace ballast::s3 {

inline constexpr char kStandbyDirectory[] = "s3/standby";
inline constexpr char kRoleRecord[] = "role";

// The id of the cluster to which this store has handed its writes. Empty if there is none, or that cannot be read now.
inline std::string ReadSuccessor(client::Client& client) {
  const auto record = client::Records(client, kStandbyDirectory).Read(kRoleRecord);
  nlohmann::json role = nlohmann::json::parse(record.ok() ? record->text : "", nullptr, false);
  if (!role.is_object() || role["phase"] != "PHASE_STANDBY" || !role["peer"].is_string()) return "";
  return role["peer"].get<std::string>();
}

}  // namespace ballast::s3
