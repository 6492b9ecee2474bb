// SPDX-License-Identifier: Apache-2.0
#include "client/health/classes.h"
#include "absl/synchronization/mutex.h"
#include "admin/methods/edited.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "admin/methods/call.h"
#include "admin/methods/cluster/methods.h"
#include "admin/views.h"
#include "catalog/records/storage.h"
#include "client/health/capacity.h"
#include "client/health/protection.h"
#include "common/base/status_macros.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/types/cluster/class_map.h"
#include "common/types/cluster/server_place.h"
#include "common/types/error.h"
#include "common/types/feature_level.h"
#include "protos/admin_classes.pb.h"
#include "protos/admin_cluster.pb.h"

namespace ballast::admin {
namespace {

using ClassGroups = std::vector<client::MaintenanceClient::OfGroup>;

// The controllers have no conditional update, so this process checks and makes one change at a time.
constinit absl::Mutex class_changes_mu(absl::kConstInit);

uint32_t FailuresOfClass(const v1::Settings& settings, const v1::ClassRule& rule) {
  return rule.has_protection() ? rule.protection().failures() : settings.default_replicas() - 1;
}

v1::ClassRule RuleOfClass(const v1::Settings& settings, const std::string& name) {
  const auto found = std::ranges::find(settings.classes(), name, &v1::ClassRule::name);
  v1::ClassRule rule = found == settings.classes().end() ? v1::ClassRule() : *found;
  rule.set_name(name);
  return rule;
}

api::ClassDefinition DefinitionOfClass(const v1::Settings& settings, const v1::ClassRule& rule) {
  api::ClassDefinition definition;
  definition.set_name(rule.name());
  definition.set_label(rule.label());
  definition.set_expendable(rule.expendable());
  if (FindStorageClass(rule.name()) == StorageClass::kStandard ||
      (rule.has_protection() && !rule.expendable())) {
    definition.set_survive(FailuresOfClass(settings, rule));
    const bool of_store = !rule.has_protection() && !settings.protections().empty();
    definition.set_erasure(ErasureSetting(of_store ? settings.protections(0) : rule.protection()));
  }
  return definition;
}

api::ClassReport::Class ClassMessage(const client::ClusterStatus& status, const ClassGroups& groups,
                                     const v1::ClassRule& rule) {
  const v1::Settings& settings = status.registry.settings();
  const StorageClass of = StorageClassNamed(rule.name());
  const v1::ProtectionState::Class state = client::StateOfClass(groups, of);
  api::ClassReport::Class message;
  message.set_survive(FailuresOfClass(settings, rule));
  *message.mutable_definition() = DefinitionOfClass(settings, rule);
  const ErasureProfile profile = ErasureProfile::Of(state);
  if (profile.coded()) message.set_survive(std::min(message.survive(), profile.parity));
  message.set_layout(LayoutName(profile));
  message.set_stored_bytes(state.stored_bytes());
  message.set_misplaced_bytes(state.misplaced_bytes());
  message.set_lost_objects(state.lost_objects());
  *message.mutable_capacity() = client::MeasureCapacity(status, groups, of);
  return message;
}

absl::StatusOr<api::ClassReport> ListClasses(Call& call, const api::ListClassesRequest&) {
  // This waits until the masters have the present settings.
  RETURN_IF_ERROR(client::GetProtection(call.client, &call.cancel).status());
  ASSIGN_OR_RETURN(const client::ClusterStatus status, call.client.Status(&call.cancel));
  RETURN_IF_ERROR(status.controller);
  ASSIGN_OR_RETURN(const ClassGroups groups, call.client.maintenance().State(0, call.control()));
  std::map<StorageClass, v1::ClassRule> rules;
  rules[StorageClass::kStandard].set_name(std::string(StorageClassName(StorageClass::kStandard)));
  for (const v1::ClassRule& rule : status.registry.settings().classes()) {
    rules[StorageClassNamed(rule.name())] = rule;
  }
  api::ClassReport report;
  for (const auto& [of, rule] : rules) *report.add_classes() = ClassMessage(status, groups, rule);
  std::map<std::string, uint32_t> disks;
  for (const v1::RegisteredServer& server : status.registry.servers()) {
    if (server.state() != v1::SERVER_STATE_ACTIVE || WasReplaced(status.registry, server)) continue;
    ++disks[DiskLabel(server)];
  }
  for (const auto& [label, count] : disks) {
    api::ClassReport::Label& one = *report.add_labels();
    one.set_label(label);
    one.set_disks(count);
  }
  for (const v1::Finding& finding : client::AssessClasses(status, groups)) {
    report.add_warnings(client::FindingLine(finding));
  }
  return report;
}

absl::StatusOr<api::ClassReport> SetClass(Call& call, const api::SetClassRequest& request) {
  absl::ReleasableMutexLock lock(&class_changes_mu);
  ASSIGN_OR_RETURN(auto known, call.AskController<v1::WatchResponse>(v1::WatchRequest()));
  const v1::Settings& settings = known.registry().settings();
  RETURN_IF_ERROR(CheckEdited(
      request, DefinitionOfClass(settings, RuleOfClass(settings, request.definition().name())),
      {"label", "survive", "erasure", "expendable"}, "the class"));
  RETURN_IF_ERROR(client::CheckRecordLevel(call.client, kClassesLevel, &call.cancel));
  ASSIGN_OR_RETURN(const v1::UpdateSettingsRequest update,
                   client::PlanClass(*known.mutable_registry(), request.definition()));
  RETURN_IF_ERROR(call.client.controller().UpdateSettings(update).status());
  lock.Release();
  return ListClasses(call, {});
}

absl::StatusOr<api::ClassReport> RemoveClass(Call& call, const api::RemoveClassRequest& request) {
  RETURN_IF_ERROR(ValidateClassName(request.name()));
  v1::UpdateSettingsRequest update;
  update.set_remove_class(request.name());
  RETURN_IF_ERROR(call.client.controller().UpdateSettings(update).status());
  return ListClasses(call, {});
}

absl::StatusOr<api::ChangedServers> LabelServers(Call& call,
                                                 const api::LabelServersRequest& request) {
  if (request.servers().empty()) return InvalidArgument("'servers' is empty");
  RETURN_IF_ERROR(ValidateDiskLabel(request.label()));
  const absl::MutexLock lock(&class_changes_mu);
  ASSIGN_OR_RETURN(const auto known, call.AskController<v1::WatchResponse>(v1::WatchRequest()));
  v1::Registry after = known.registry();
  api::ChangedServers changed;
  for (const std::string& name : request.servers()) {
    ASSIGN_OR_RETURN(const v1::RegisteredServer named, LookUpServer(call, known.registry(), name));
    RETURN_IF_ERROR(s3::RefuseStaleEdit(!request.has_edited() || request.edited() == named.label(),
                                        "the label"));
    for (v1::RegisteredServer& server : *after.mutable_servers()) {
      if (server.server_id() != named.server_id()) continue;
      server.set_label(request.label());
      *changed.add_servers() = server;
    }
  }
  RETURN_IF_ERROR(client::CheckClassesKeepDisks(known.registry(), after));
  for (const v1::RegisteredServer& server : changed.servers()) {
    v1::SetServerLabelRequest set;
    set.set_server_id(server.server_id());
    set.set_label(request.label());
    RETURN_IF_ERROR(call.client.controller().Call<v1::SetServerLabelResponse>(set).status());
  }
  return changed;
}

}  // namespace

void AddClassMethods(Handlers& handlers) {
  handlers.Add(ListClasses, SetClass, RemoveClass, LabelServers);
}

}  // namespace ballast::admin
