// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/wrapped_nodes.h"

#include <nlohmann/json.hpp>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "catalog/records/records.h"
#include "client/health/findings.h"
#include "client/public/client.h"
#include "common/base/status_macros.h"

namespace ballast::client {

absl::StatusOr<WrappedNodes> CountWrappedNodes(Client& client,
                                               const std::map<std::string, std::string>& fields) {
  ASSIGN_OR_RETURN(const auto cluster, client.controller().Call<v1::ListNodesResponse>(
                                           v1::ListNodesRequest(), absl::Seconds(3)));
  WrappedNodes found{.wanted = fields.contains(kWrappingWantedField)};
  for (const v1::Node& node : cluster.nodes()) {
    const auto revokes = [&node](const v1::Principal& principal) {
      return principal.revoked() && principal.id() == node.principal_id();
    };
    if (node.state() == v1::NODE_STATE_REMOVED || absl::c_any_of(cluster.principals(), revokes))
      continue;
    if (fields.contains(absl::StrCat(kWrappingNodeField, node.node_id()))) {
      ++found.wrapped;
    } else {
      found.unwrapped.push_back(node.name());
    }
  }
  if (!cluster.nodes().empty()) return found;
  // A store that was never secured lists no node.
  found.wrapped = static_cast<size_t>(absl::c_count_if(
      fields, [](const auto& field) { return field.first.starts_with(kWrappingNodeField); }));
  if (found.wrapped == 0) found.unwrapped.emplace_back("this store");
  return found;
}

absl::StatusOr<WrappedNodes> ReadWrappedNodes(Client& client, Cancellation* cancel) {
  const auto record =
      Records(client).Read(absl::StrCat(".ballast/start/", kWrappingRecord), cancel);
  if (absl::IsNotFound(record.status()) || IsUnreadableRecord(record.status()))
    return WrappedNodes();
  RETURN_IF_ERROR(record.status());
  const auto json = nlohmann::json::parse(record->text, nullptr, /*allow_exceptions=*/false);
  if (!json.contains(kWrappingWantedField)) return WrappedNodes();
  std::map<std::string, std::string> fields;
  for (const auto& field : json.items()) fields.emplace(field.key(), "");
  return CountWrappedNodes(client, fields);
}

std::optional<v1::Finding> FindUnwrappedSealingKey(Client& client, Cancellation* cancel) {
  const absl::StatusOr<WrappedNodes> nodes = ReadWrappedNodes(client, cancel);
  if (!nodes.ok() || nodes->unwrapped.empty()) return std::nullopt;
  return MakeFinding(
      v1::Finding::CODE_SEALING_KEY_UNWRAPPED, v1::Finding::SEVERITY_WARNING, {},
      "the sealing key is not wrapped on the disks of " + absl::StrJoin(nodes->unwrapped, ", "),
      {"start every machine with the same --sealing-key-wrap; unless that is none, then run",
       "ballast secure --rotate"});
}

}  // namespace ballast::client
