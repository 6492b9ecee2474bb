// SPDX-License-Identifier: Apache-2.0
#include "node/start/start_settings.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/admin/compression.h"
#include "client/admin/protection.h"
#include "common/base/status_macros.h"
#include "common/rpc/shardctl_client.h"
#include "common/types/error.h"

namespace ballast::standalone {
namespace {

absl::Status ApplyErasure(client::Client& client, const std::string& erasure) {
  ASSIGN_OR_RETURN(const v1::Protection protection, client::ParseErasure(erasure));
  ASSIGN_OR_RETURN(const auto known, client.controller().Watch(v1::WatchRequest()));
  ASSIGN_OR_RETURN(const v1::UpdateSettingsRequest request,
                   client::PlanProtection(known.registry().settings(), protection, std::nullopt));
  return client.controller().UpdateSettings(request).status();
}

}  // namespace

absl::Status CheckCompressionFlag(const std::string& value) {
  if (value.empty() || value == "on" || value == "off") return absl::OkStatus();
  return InvalidArgument("--compression must be on or off");
}

absl::StatusOr<uint32_t> ApplySettings(client::Client& client, const SettingFlags& flags,
                                       uint32_t replicas_at_first,
                                       std::vector<std::string>& notes) {
  ShardctlClient& controller = client.controller();
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster, controller.Query(v1::QueryRequest()));
  const bool adapts = flags.replicas == 0 && cluster.configuration().version() == 0;
  if (const uint32_t replicas = adapts ? replicas_at_first : flags.replicas; replicas != 0) {
    ASSIGN_OR_RETURN(const v1::WatchResponse before, controller.Watch(v1::WatchRequest()));
    const uint32_t stored = before.registry().settings().default_replicas();
    if (cluster.configuration().version() != 0 && stored != replicas) {
      const std::string note =
          absl::StrCat("--replicas ", replicas, " replaces the stored setting of ", stored,
                       "; without the flag, 'ballast protection' decides");
      if (!absl::c_linear_search(notes, note)) notes.push_back(note);  // the call may be repeated
    }
    v1::UpdateSettingsRequest request;
    request.set_default_replicas(replicas);
    request.set_min_replicas(std::max(replicas, 2u) - 1);  // one disk may fail, and writing goes on
    RETURN_IF_ERROR(controller.UpdateSettings(request).status());
  }
  if (adapts || !flags.erasure.empty()) {
    RETURN_IF_ERROR(ApplyErasure(client, flags.erasure.empty() ? "compact" : flags.erasure));
  }
  RETURN_IF_ERROR(flags.compression.empty()
                      ? client::CompressIfNew(client)
                      : client::SetCompression(client, flags.compression == "on"));
  ASSIGN_OR_RETURN(const v1::WatchResponse known, controller.Watch(v1::WatchRequest()));
  return known.registry().settings().default_replicas();
}

}  // namespace ballast::standalone
