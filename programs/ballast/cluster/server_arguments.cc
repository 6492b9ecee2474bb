// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/cluster/server_arguments.h"

#include <filesystem>

#include "absl/strings/strip.h"
#include "admin/views.h"
#include "client/admin/server_names.h"
#include "common/base/status_macros.h"
#include "protos/admin_cluster.pb.h"

namespace ballast::client {

absl::StatusOr<v1::Registry> FetchRegistry(Command& command) {
  api::ListServersRequest request;
  request.set_removed(true);
  request.set_registered_only(true);
  ASSIGN_OR_RETURN(const auto response, command.Call<api::ListServersResponse>(request));
  return admin::StatusOf(response).registry;
}

std::string RegisteredSpelling(const v1::Registry& registry, const std::string& what) {
  if (what.empty() || !MatchServers(registry, what).empty()) return what;
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(what, error);
  for (const std::filesystem::path& path :
       {absolute.lexically_normal(), std::filesystem::weakly_canonical(absolute, error)}) {
    std::string name(absl::StripSuffix(path.native(), "/"));
    if (!name.empty() && !MatchServers(registry, name).empty()) return name;
  }
  return what;
}

}  // namespace ballast::client
