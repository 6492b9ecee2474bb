// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "absl/strings/str_cat.h"
#include "gateway/admin/standby/lease.h"
#include "protos/admin_standby.pb.h"

// A transfer of settings is not atomic, so the copy's state records those that have not ended.

namespace ballast::admin::standby {

inline nlohmann::json& OpenTransfers(Lease& state) {
  nlohmann::json& sources = state.content()["receiving"];
  if (!sources.is_array()) sources = nlohmann::json::array();
  return sources;
}

// It is stored when the lease is released.
inline void EndTransfer(Lease& state, const std::string& source) {
  std::erase(OpenTransfers(state).get_ref<nlohmann::json::array_t&>(), nlohmann::json(source));
}

inline absl::Status BeginTransfer(Lease& state, const std::string& source) {
  EndTransfer(state, source);
  OpenTransfers(state).push_back(source);
  return state.Store();
}

inline void WarnOfOpenTransfers(Lease& state, v1::admin::PromoteCopyResponse& response) {
  for (const nlohmann::json& source : OpenTransfers(state)) {
    response.add_warnings(absl::StrCat(
        "the last transfer of settings from the source ", source.dump(),
        " was interrupted, so only some of its latest changes to rights have arrived; review the "
        "policies that were changed last"));
  }
}

}  // namespace ballast::admin::standby
