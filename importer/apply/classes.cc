// SPDX-License-Identifier: Apache-2.0
#include "importer/apply/classes.h"

#include <algorithm>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/admin/server_names.h"
#include "client/health/protection.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/class_map.h"
#include "common/types/limits.h"
#include "protos/admin_cluster.pb.h"

namespace ballast::apply {
namespace {

using v1::admin::ClassDefinition;

// STANDARD has the store's protection, which stays unless the file gives one.
bool IsDefinedAs(const ClassDefinition& stored, const ClassDefinition& wanted) {
  const bool protects = wanted.has_survive() || wanted.has_erasure();
  return stored.name() == wanted.name() && stored.label() == wanted.label() &&
         stored.expendable() == wanted.expendable() &&
         (stored.has_survive() == protects ||
          FindStorageClass(wanted.name()) == StorageClass::kStandard) &&
         (!wanted.has_survive() || stored.survive() == wanted.survive()) &&
         (!wanted.has_erasure() || stored.erasure() == wanted.erasure());
}

}  // namespace

v1::admin::LabelServersRequest ReadDiskEntry(const Node& node, Problems& problems) {
  const Fields fields(node, "a disk", {"name", "label"}, problems);
  v1::admin::LabelServersRequest request;
  request.add_servers(fields.RequiredText("name"));
  request.set_label(fields.RequiredText("label"));
  problems.Check(fields.LineOf("label"), "label", ValidateDiskLabel(request.label()));
  return request;
}

ClassDefinition ReadClassEntry(const Node& node, Problems& problems) {
  const Fields fields(node, "a class", {"name", "label", "survive", "erasure", "expendable"},
                      problems);
  ClassDefinition definition;
  definition.set_name(absl::AsciiStrToUpper(fields.RequiredText("name")));
  if (!definition.name().empty()) {
    problems.Check(fields.LineOf("name"), "name", ValidateClassName(definition.name()));
  }
  definition.set_label(fields.Text("label").value_or(""));
  problems.Check(fields.LineOf("label"), "label", ValidateDiskLabel(definition.label()));
  if (const auto text = fields.Text("survive")) {
    uint32_t count = 0;
    if (!absl::SimpleAtoi(*text, &count) || count >= kReplicasMax) {
      fields.Refuse("survive", "must be 0 to 4");
    }
    definition.set_survive(count);
  }
  if (const auto text = fields.Text("erasure")) {
    problems.Check(fields.LineOf("erasure"), "erasure", client::ParseErasure(*text).status());
    definition.set_erasure(*text);
  }
  definition.set_expendable(fields.Flag("expendable").value_or(false));
  if (definition.expendable() && (definition.has_survive() || definition.has_erasure())) {
    fields.Refuse("expendable", "excludes 'survive' and 'erasure'");
  }
  return definition;
}

absl::Status ApplyClasses(const Document& document, const AdminCall& admin, Mode mode,
                          Report& report) {
  const auto change = [&](const Report::Change& what, int line, const auto& request,
                          google::protobuf::Message&& response) {
    const absl::Status status = mode == Mode::kDryRun ? absl::OkStatus() : admin(request, response);
    if (status.ok()) {
      report.changes.push_back(what);
    } else if (mode == Mode::kStart) {
      report.warnings.push_back(
          Located(document.path, line, absl::StrCat("NOT applied: ", status.message())));
    } else {
      return absl::FailedPreconditionError(Located(document.path, line, status.message()));
    }
    return absl::OkStatus();
  };
  v1::Registry registry;
  if (!document.disks.empty()) {
    v1::admin::ListServersRequest list;
    list.set_registered_only(true);
    v1::admin::ListServersResponse listed;
    RETURN_IF_ERROR(admin(list, listed));
    for (const auto& server : listed.servers()) *registry.add_servers() = server.registered();
  }
  for (const auto& [wanted, line] : document.disks) {
    const auto named = client::MatchServers(registry, wanted.servers(0));
    if (!named.empty() && named.back().label() == wanted.label()) {
      ++report.unchanged;
    } else {
      RETURN_IF_ERROR(change({"disk", wanted.servers(0), false, {}}, line, wanted,
                             v1::admin::ChangedServers()));
    }
  }
  v1::admin::ClassReport stored;
  if (!document.classes.empty()) RETURN_IF_ERROR(admin(v1::admin::ListClassesRequest(), stored));
  for (const auto& [wanted, line] : document.classes) {
    const auto found = std::ranges::find(stored.classes(), wanted.name(),
                                         [](const auto& one) { return one.definition().name(); });
    const bool is_new = found == stored.classes().end();
    if (!is_new && IsDefinedAs(found->definition(), wanted)) {
      ++report.unchanged;
      continue;
    }
    v1::admin::SetClassRequest request;
    *request.mutable_definition() = wanted;
    RETURN_IF_ERROR(
        change({"class", wanted.name(), is_new, {}}, line, request, v1::admin::ClassReport()));
  }
  return absl::OkStatus();
}

}  // namespace ballast::apply
