// SPDX-License-Identifier: Apache-2.0
#include "importer/apply/classes.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/admin/server_names.h"
#include "client/health/classes.h"
#include "client/health/protection.h"
#include "common/base/printable.h"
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

class ClassPlan {
 public:
  ClassPlan(const Document& document, const AdminCall& admin)
      : document_(document), admin_(admin) {}

  // Finds the changes, and checks the state that all of them give.
  absl::Status Make() {
    v1::admin::ListServersRequest list;
    list.set_registered_only(true);
    v1::admin::ListServersResponse listed;
    v1::Registry before;
    RETURN_IF_ERROR(admin_(list, listed));
    RETURN_IF_ERROR(admin_(v1::admin::GetSettingsRequest(), *before.mutable_settings()));
    RETURN_IF_ERROR(admin_(v1::admin::ListClassesRequest(), stored_));
    for (const auto& server : listed.servers()) *before.add_servers() = server.registered();
    v1::Registry after = before;
    for (const auto& [wanted, line] : document_.classes) {
      client::ForgetClass(wanted.name(), *after.mutable_settings());
    }
    for (const auto& disk : document_.disks) RETURN_IF_ERROR(PlanLabel(disk, after));
    RETURN_IF_ERROR(client::CheckClassesKeepDisks(before, after));
    for (const auto& [wanted, line] : document_.classes) {
      line_ = line;
      const ClassDefinition* const stored = Stored(wanted.name());
      const bool differs = stored == nullptr || !IsDefinedAs(*stored, wanted);
      if (differs || !labels_.empty()) RETURN_IF_ERROR(client::PlanClass(after, wanted).status());
      if (differs) changes_.push_back({"class", wanted.name(), stored == nullptr, {}});
    }
    return absl::OkStatus();
  }

  absl::Status Run() {
    bool released = false;
    for (const auto* const disk : labels_) {
      line_ = disk->line;
      v1::admin::ChangedServers changed;
      absl::Status status = admin_(disk->value, changed);
      if (absl::IsFailedPrecondition(status) && !std::exchange(released, true)) {
        RETURN_IF_ERROR(ReleaseDisks());
        status = admin_(disk->value, changed);
      }
      RETURN_IF_ERROR(status);
    }
    for (const auto& [wanted, line] : document_.classes) {
      line_ = line;
      const ClassDefinition* const stored = Stored(wanted.name());
      if (released || stored == nullptr || !IsDefinedAs(*stored, wanted))
        RETURN_IF_ERROR(Set(wanted));
    }
    return absl::OkStatus();
  }

  const std::vector<Report::Change>& changes() const { return changes_; }
  // Of the entry that has failed.
  int line() const { return line_; }

 private:
  using Disk = AtLine<v1::admin::LabelServersRequest>;

  absl::Status PlanLabel(const Disk& disk, v1::Registry& registry) {
    line_ = disk.line;
    const std::string& name = disk.value.servers(0);
    const auto named = client::MatchServers(registry, name);
    if (named.empty()) return absl::NotFoundError("there is no disk " + ShellWord(name));
    if (named.back().label() == disk.value.label()) return absl::OkStatus();
    std::ranges::find(*registry.mutable_servers(), named.back().server_id(),
                      &v1::RegisteredServer::server_id)
        ->set_label(disk.value.label());
    labels_.push_back(&disk);
    changes_.push_back({"disk", name, false, {}});
    return absl::OkStatus();
  }

  // The classes of the file use all disks for a moment, because the store refuses a step that leaves one too few.
  absl::Status ReleaseDisks() {
    for (const auto& [wanted, line] : document_.classes) {
      if (const ClassDefinition* const stored = Stored(wanted.name())) {
        ClassDefinition unlabelled = *stored;
        unlabelled.clear_label();
        RETURN_IF_ERROR(Set(unlabelled));
      }
    }
    return absl::OkStatus();
  }

  absl::Status Set(const ClassDefinition& definition) {
    v1::admin::SetClassRequest request;
    *request.mutable_definition() = definition;
    v1::admin::ClassReport report;
    return admin_(request, report);
  }

  const ClassDefinition* Stored(absl::string_view name) const {
    for (const auto& one : stored_.classes()) {
      if (one.definition().name() == name) return &one.definition();
    }
    return nullptr;
  }

  const Document& document_;
  const AdminCall& admin_;
  v1::admin::ClassReport stored_;
  std::vector<const Disk*> labels_;  // that differ
  std::vector<Report::Change> changes_;
  int line_ = 1;
};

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
  if (document.disks.empty() && document.classes.empty()) return absl::OkStatus();
  ClassPlan plan(document, admin);
  absl::Status status = plan.Make();
  if (status.ok() && mode != Mode::kDryRun) status = plan.Run();
  if (status.ok()) {
    report.changes.append_range(plan.changes());
    report.unchanged += document.disks.size() + document.classes.size() - plan.changes().size();
  } else if (mode == Mode::kStart) {
    report.warnings.push_back(
        Located(document.path, plan.line(), absl::StrCat("NOT applied: ", status.message())));
  } else {
    return {status.code(), Located(document.path, plan.line(), status.message())};
  }
  return absl::OkStatus();
}

}  // namespace ballast::apply
