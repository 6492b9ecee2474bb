// SPDX-License-Identifier: Apache-2.0
#include "importer/apply/sections.h"

#include <algorithm>
#include <utility>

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

template <typename Request>
void ReadSurviveAndErasure(const Fields& fields, Request& request) {
  if (const auto text = fields.Text("survive")) {
    uint32_t count = 0;
    if (!absl::SimpleAtoi(*text, &count) || count >= kReplicasMax) {
      fields.Refuse("survive", "must be 0 to 4");
    }
    request.set_survive(count);
  }
  if (const auto text = fields.Text("erasure")) {
    fields.problems().Check(fields.LineOf("erasure"), "erasure",
                            client::ParseErasure(*text).status());
    request.set_erasure(*text);
  }
}

// At a start, other machines may not have joined yet, so a failure is only a warning.
absl::Status FailAt(const Document& document, int line, const absl::Status& status, Mode mode,
                    Report& report) {
  if (status.ok()) return status;
  if (mode != Mode::kStart) {
    return {status.code(), Located(document.path, line, status.message())};
  }
  report.refused_lines.insert(line);
  report.warnings.push_back(
      Located(document.path, line, absl::StrCat("NOT applied: ", status.message())));
  return absl::OkStatus();
}

bool IsProtectedAs(const v1::admin::ProtectionReport& stored,
                   const v1::admin::SetProtectionRequest& wanted) {
  const auto rule = std::ranges::find(stored.rules(), wanted.bucket(),
                                      &v1::admin::ProtectionReport::Rule::bucket);
  if (rule == stored.rules().end() || wanted.inherit())
    return wanted.inherit() == (rule == stored.rules().end());
  return (!wanted.has_survive() || wanted.survive() == rule->survive()) &&
         (!wanted.has_erasure() || wanted.erasure() == rule->erasure());
}

}  // namespace

void ReadProtection(const Fields& fields, const std::string& bucket, Document& document) {
  const Node* const node = fields.Find("protection");
  if (node == nullptr) return;
  v1::admin::SetProtectionRequest request;
  if (!bucket.empty()) request.set_bucket(bucket);
  request.set_inherit(!bucket.empty() && absl::EqualsIgnoreCase(node->text, "default"));
  if (!request.inherit()) {
    ReadSurviveAndErasure(Fields(*node, "'protection'", {"survive", "erasure"}, fields.problems()),
                          request);
    if (node->kind == Node::Kind::kMap && !request.has_survive() && !request.has_erasure())
      fields.Refuse("protection", "needs 'survive' or 'erasure'");
  }
  document.protections.push_back({request, fields.LineOf("protection")});
}

admin::Json DescribeSettings(const v1::Settings& settings) {
  admin::Json json = admin::ToJson(settings);
  for (const char* name : {"default_replicas", "protections", "classes"}) json.erase(name);
  json["rebalance_auto"] = settings.rebalance_auto() != 2;
  json["compression"] = settings.compression() == v1::COMPRESSION_ON;
  return json;
}

void ReadStoreSettings(const Fields& top, Document& document) {
  const Node* const node = top.Find("settings");
  if (node == nullptr) return;
  const admin::Json all = DescribeSettings({});
  std::vector<absl::string_view> names;
  for (const auto& [name, value] : all.get_ref<const admin::Json::object_t&>())
    names.push_back(name);
  const Fields fields(*node, "'settings'", names, top.problems());
  admin::Json wanted = admin::Json::object();
  for (const auto& [name, initial] : all.items()) {
    uint32_t number = 0;
    if (fields.Find(name) == nullptr) continue;
    if (!initial.is_boolean() && !absl::SimpleAtoi(fields.Text(name).value_or("0"), &number))
      fields.Refuse(name, "must be a whole number");
    wanted[name] =
        initial.is_boolean() ? admin::Json(fields.Flag(name) == true) : admin::Json(number);
  }
  document.settings = {wanted, top.LineOf("settings")};
}

absl::Status ApplyProtections(const Document& document, bool of_buckets, const AdminCall& admin,
                              Mode mode, Report& report) {
  if (document.protections.empty() && !document.settings.has_value()) return absl::OkStatus();
  v1::admin::ProtectionReport stored;
  RETURN_IF_ERROR(admin(v1::admin::GetProtectionRequest(), stored));
  for (const auto& [wanted, line] : document.protections) {
    if (wanted.has_bucket() != of_buckets) continue;
    report.unchanged += !of_buckets && IsProtectedAs(stored, wanted) ? 1 : 0;
    if (IsProtectedAs(stored, wanted)) continue;
    const absl::Status status = mode == Mode::kDryRun ? absl::OkStatus() : admin(wanted, stored);
    if (status.ok())
      report.changes.push_back({"protection", of_buckets ? wanted.bucket() : "default"});
    RETURN_IF_ERROR(FailAt(document, line, status, mode, report));
  }
  if (of_buckets || !document.settings.has_value()) return absl::OkStatus();
  const admin::Json present = DescribeSettings(stored.settings());
  Report::Change change{"settings", "store"};
  nlohmann::json changed;
  for (const auto& [name, value] : document.settings->value.items()) {
    if (present[name] == value) continue;
    change.settings.push_back(name);
    if (!value.is_boolean()) changed[name] = value.get<uint32_t>();
  }
  report.unchanged += change.settings.empty() ? 1 : 0;
  if (change.settings.empty()) return absl::OkStatus();
  v1::UpdateSettingsRequest update;
  if (!changed.is_null())
    RETURN_IF_ERROR(admin::FromJson(changed, admin::UnknownFields::kReject, update));
  if (std::ranges::contains(change.settings, "rebalance_auto"))
    update.set_rebalance_auto(present["rebalance_auto"] == true ? 2 : 1);
  if (std::ranges::contains(change.settings, "compression")) {
    update.set_compression(present["compression"] == true ? v1::COMPRESSION_OFF
                                                          : v1::COMPRESSION_ON);
  }
  const absl::Status status =
      mode == Mode::kDryRun ? absl::OkStatus() : admin(update, *stored.mutable_settings());
  if (status.ok()) report.changes.push_back(std::move(change));
  return FailAt(document, document.settings->line, status, mode, report);
}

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
  ReadSurviveAndErasure(fields, definition);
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
  }
  return FailAt(document, plan.line(), status, mode, report);
}

}  // namespace ballast::apply
