// SPDX-License-Identifier: Apache-2.0
#include "importer/s3/store_import.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "admin/methods/identity/identity_transfer.h"
#include "admin/methods/ldap/entries.h"
#include "admin/minio/encrypted_body.h"
#include "catalog/config/integration_rules.h"
#include "catalog/config/minio_config.h"
#include "catalog/documents/setting_plan.h"
#include "catalog/policy/policy.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "protos/admin_integrations.pb.h"

namespace ballast::s3::importer {
namespace {

constexpr int kRevocationsPerRequest = 250;

std::string DigestOrDefault(const Supplied& supplied, const std::string& name,
                            const std::string& field) {
  const std::string* const digest = FindDigest(supplied, name, field);
  return digest == nullptr ? "" : *digest;
}

// MinIO's form of a user lacks two fields, whose defaults at the destination are not empty.
std::string EarlierDigest(const Supplied& earlier, const std::string& name,
                          const std::string& field) {
  if (const std::string* const digest = FindDigest(earlier, name, field)) return *digest;
  if (field == "display_name") return DigestOfValue(absl::StripPrefix(name, "user "));
  return field == "manage_keys" ? DigestOrDefault(earlier, name, "minio_rules") : "";
}

// An omitted field would keep its value at the destination.
void SetToDefault(admin::Message& entry, const std::string& name) {
  const auto* const field = entry.GetDescriptor()->FindFieldByName(name);
  if (field == nullptr || field->is_repeated() || name == "secret" || name == "manage_keys") return;
  const auto& values = *entry.GetReflection();
  if (values.HasField(entry, field)) return;
  using Field = google::protobuf::FieldDescriptor;
  if (field->cpp_type() == Field::CPPTYPE_BOOL) values.SetBool(&entry, field, false);
  if (field->cpp_type() == Field::CPPTYPE_UINT64) values.SetUInt64(&entry, field, 0);
  if (field->cpp_type() == Field::CPPTYPE_STRING) values.SetString(&entry, field, "");
  if (field->cpp_type() == Field::CPPTYPE_MESSAGE) values.MutableMessage(&entry, field);
}

// Each adds the entry without rights, and returns it.
const admin::Message& AddRevoked(const api::Identities::User& user, api::Identities& to) {
  api::Identities::User& added = *to.add_users();
  added.set_name(user.name());
  if (user.has_ldap()) *added.mutable_ldap() = user.ldap();
  added.set_disabled(true);
  return added;
}
const admin::Message& AddRevoked(const api::Identities::Key& key, api::Identities& to) {
  api::Identities::Key& added = *to.add_keys();
  added.set_id(key.id());
  added.set_user(key.user());
  added.set_disabled(true);
  return added;
}
const admin::Message& AddRevoked(const api::Identities::Group& group, api::Identities& to) {
  api::Identities::Group& added = *to.add_groups();
  added.set_name(group.name());
  added.set_disabled(true);
  return added;
}
const admin::Message& AddRevoked(const api::Identities::Mapping& mapping, api::Identities& to) {
  api::Identities::Mapping& added = *to.mutable_ldap()->add_mappings() = mapping;
  added.mutable_policies()->clear_names();
  return added;
}

// The identities that earlier runs have imported from the job's source. They get the changes that the
// source has made since, and keep those made at the destination. Names are those of admin::OriginName.
class FollowedIdentities {
 public:
  explicit FollowedIdentities(const StoreJob& job) : job_(job) {}

  absl::Status Load() {
    ASSIGN_OR_RETURN(earlier_, ReadImportOrigin(job_));
    std::erase_if(earlier_,
                  [](const auto& one) { return absl::StartsWith(one.first, kBucketOriginPrefix); });
    if (earlier_.empty()) return absl::OkStatus();
    RETURN_IF_ERROR(job_.admin(api::ExportIdentitiesRequest(), exported_));
    admin::SplitPrimaryKeys(exported_);
    stored_ = admin::DigestIdentities(exported_);
    return absl::OkStatus();
  }

  bool empty() const { return earlier_.empty(); }
  bool Contains(const std::string& name) const { return earlier_.contains(name); }

  // Takes all rights from those that `is_gone` selects: it disables users, keys and groups, and empties mappings.
  absl::Status Revoke(absl::FunctionRef<bool(const std::string& name)> is_gone) {
    api::ImportIdentitiesRequest request;
    request.set_skip_problems(true);
    int waiting = 0;
    const auto send = [&]() -> absl::Status {
      api::ImportIdentitiesResponse response;
      if (std::exchange(waiting, 0) != 0 && !job_.options.dry_run)
        RETURN_IF_ERROR(job_.admin(request, response));
      request.clear_identities();
      for (const auto& entry : response.problems()) {
        const std::string name = absl::StrCat(entry.kind(), " ", entry.name());
        job_.report.AddFailure("", "", name,
                               absl::StrCat(name, " cannot be revoked: ", entry.problem()));
        unsaved_.erase(name);
      }
      return Save();
    };
    const auto revoke = [&](const auto& entries) -> absl::Status {
      for (const auto& entry : entries) {
        const std::string name = admin::OriginName(entry);
        if (!Contains(name) || !is_gone(name)) continue;
        api::Identities revoked;
        FieldDigests after = admin::DigestFields(AddRevoked(entry, revoked));
        const bool is_in_force = absl::c_any_of(after, [&](const auto& field) {
          return field.second != DigestOrDefault(stored_, name, field.first);
        });
        after.insert(earlier_[name].begin(), earlier_[name].end());
        // What an administrator has enabled again stays so, and what one has disabled never comes back.
        if (after == earlier_[name] || !is_in_force) continue;
        unsaved_[name] = earlier_[name] = std::move(after);
        request.mutable_identities()->MergeFrom(revoked);
        job_.report.AddNote("", name,
                            "it is revoked, because the source no longer has it as it was");
        ++job_.report.counts.identities;
        if (++waiting == kRevocationsPerRequest) RETURN_IF_ERROR(send());
      }
      return send();
    };
    RETURN_IF_ERROR(revoke(exported_.keys()));
    RETURN_IF_ERROR(revoke(exported_.users()));
    RETURN_IF_ERROR(revoke(exported_.ldap().mappings()));
    return revoke(exported_.groups());
  }

  // Reduces an entry of the source to what the source has changed. False if nothing is to be sent.
  bool Reduce(const std::string& name, admin::Message& entry) {
    if (!Contains(name)) return true;
    for (const auto& [field, digest] : earlier_.at(name)) SetToDefault(entry, field);
    if (job_.options.force_settings) return true;
    const bool is_holder = absl::StartsWith(name, "user ") || absl::StartsWith(name, "key ");
    if (!stored_.contains(name)) {
      // Nobody has a removed policy or group, and an entry of the source may need it.
      if (!is_holder && !absl::StartsWith(name, "mapping ")) return true;
      if (!is_holder && DigestOrDefault(earlier_, name, "policies").empty()) return true;
      job_.report.AddNote("", name, "it was removed here; --force-settings copies it anyway");
      return false;
    }
    bool has_change = false;
    admin::OmitFields(entry, [&](const std::string& field, const std::string& digest) {
      const std::string before = EarlierDigest(earlier_, name, field);
      const std::string here = DigestOrDefault(stored_, name, field);
      if (digest == here) return true;
      if (digest == before) {
        job_.report.AddNote(
            "", name,
            absl::StrCat("it keeps the value of '", field,
                         "' that it got here; --force-settings copies the source's"));
        return true;
      }
      if (here == before) {
        has_change = true;
        return false;
      }
      disputed_[name][field] = before;
      job_.report.AddFailure("", "", name,
                             absl::StrCat(name, ": '", field,
                                          "' was changed in both stores; make them equal, or pass "
                                          "--force-settings"));
      return true;
    });
    return has_change;
  }

  // The destination now follows the entry. That is durable after the next Save.
  void Adopt(const std::string& name, const admin::Message& entry) {
    FieldDigests digests = std::move(disputed_[name]);
    digests.merge(admin::DigestFields(entry));
    if (!Contains(name) || digests != earlier_.at(name)) unsaved_[name] = std::move(digests);
  }

  absl::Status Save() { return ChangeImportOrigin(job_, std::exchange(unsaved_, {})); }

 private:
  const StoreJob& job_;
  Supplied earlier_;  // the source's values at the last run
  api::Identities exported_;
  Supplied stored_;  // its digests
  Supplied unsaved_;
  Supplied disputed_;  // the earlier values of the fields that both stores have changed
};

absl::StatusOr<config::Settings> FetchSourceSettings(const StoreJob& job,
                                                     const StoreOptions& source) {
  StoreRequest request;
  request.admin_route = "config";
  ASSIGN_OR_RETURN(const StoreReply reply, job.source.CallWithRetries(request));
  ASSIGN_OR_RETURN(const std::string text, admin::minio::DecryptBody(source.secret, reply.body));
  ASSIGN_OR_RETURN(const config::Settings stored, config::SetLines({}, text));
  config::Values variables;  // an export has them as comments
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    if (!absl::ConsumePrefix(&line, "# ")) continue;
    const std::pair<std::string, std::string> pair = absl::StrSplit(line, absl::MaxSplits('=', 1));
    variables.insert(pair);
  }
  return config::Overlay(stored, config::SettingsOfVariables(variables));
}

// Notes in the report the integrations of a MinIO or Ballast that the destination lacks. They are not
// copied: both stores would then send events. A source that does not show its configuration gets no note.
void NoteSourceIntegrations(const StoreJob& job, const StoreOptions& source) {
  const config::Settings settings = FetchSourceSettings(job, source).value_or(config::Settings());
  for (const auto& [entry, values] : settings) {
    const config::Subsystem* const row = config::SubsystemOf(entry);
    if (row != nullptr && row->is_unsupported() && config::IsInUse(settings, entry))
      job.report.AddNote("", entry, config::RefusalOf(*row, row->name));
  }
  const std::vector<std::string> needed = config::IntegrationsInUse(settings);
  if (needed.empty()) return;
  v1::admin::ListIntegrationsRequest request;
  request.set_skip_health(true);
  v1::admin::ListIntegrationsResponse listed;
  if (job.admin != nullptr) job.admin(request, listed).IgnoreError();
  std::vector<std::string> present;
  for (const v1::admin::Integration& one : listed.integrations()) {
    if (one.health() != v1::admin::Integration::HEALTH_DISABLED) present.push_back(one.entry());
  }
  const std::string lack = config::LackingIntegrations("the destination", needed, present);
  if (!lack.empty()) job.report.AddNote("", "integrations", lack);
}

using Identities = api::Identities;
using google::protobuf::RepeatedPtrField;

constexpr char kIdentitiesSubject[] = "users, access keys and policies";
constexpr size_t kIdentityBatchBytes = KiB(256);  // a request may have 1 MiB, also as JSON
constexpr int kIdentityBatchEntries = 250;

const std::string& NameOf(const Identities::Key& key) { return key.id(); }
std::string NameOf(const Identities::Mapping& mapping) { return admin::MappingName(mapping); }
template <typename Item>
const std::string& NameOf(const Item& item) {
  return item.name();
}

class IdentityImport {
 public:
  explicit IdentityImport(const StoreJob& job) : job_(job) {}

  absl::Status Run(Identities& all) {
    // As a key of its own, a secret that an interrupted run did not store is new and not a conflict.
    admin::SplitPrimaryKeys(all);
    for (Identities::Group& group : *all.mutable_groups())
      group.clear_members();  // the users say it
    RETURN_IF_ERROR(followed_.Load());
    // First, so that whoever is gone gets nothing that the other changes allow.
    const Supplied present = admin::DigestIdentities(all);
    RETURN_IF_ERROR(
        followed_.Revoke([&](const std::string& name) { return !present.contains(name); }));
    RETURN_IF_ERROR(CompareBuiltInPolicies(all));
    RETURN_IF_ERROR(ImportKind("policy", all.policies(), &Identities::mutable_policies));
    RETURN_IF_ERROR(ImportKind("group", all.groups(), &Identities::mutable_groups));
    auto& mappings = *all.mutable_ldap()->mutable_mappings();
    RETURN_IF_ERROR(CheckMappings(mappings));
    RETURN_IF_ERROR(ImportKind("user", all.users(), &Identities::mutable_users));
    RETURN_IF_ERROR(ImportKind("mapping", mappings, MappingsIn));
    RETURN_IF_ERROR(ImportKind("key", all.keys(), &Identities::mutable_keys));
    // Its earlier form may have rights that the source has taken away.
    return followed_.Revoke([this](const std::string& name) {
      const Name parts = absl::StrSplit(name, absl::MaxSplits(' ', 1));
      return left_out_.contains(parts);
    });
  }

 private:
  using Name = std::pair<std::string, std::string>;  // with its kind

  // A source may have changed a built-in policy. That is no conflict while nobody has it here.
  absl::Status CompareBuiltInPolicies(Identities& all) {
    if (job_.admin == nullptr || all.policies().empty()) return absl::OkStatus();
    api::ListNamedPoliciesRequest request;
    request.set_with_holders(true);
    api::ListNamedPoliciesResponse response;
    RETURN_IF_ERROR(job_.admin(request, response));
    std::map<std::string, const api::NamedPolicy*> found;
    for (const api::NamedPolicy& policy : response.policies()) found[policy.name()] = &policy;
    for (Identities::Policy& wanted : *all.mutable_policies()) {
      const api::NamedPolicy* stored = found[wanted.name()];
      if (stored == nullptr) continue;
      if (setting::IsEquivalent(wanted.policy(), stored->policy()))
        wanted.set_policy(stored->policy());
      if (stored->built_in() && stored->users().empty() && stored->groups().empty()) {
        replaceable_.emplace("policy", wanted.name());
      }
    }
    return absl::OkStatus();
  }

  static RepeatedPtrField<Identities::Mapping>* MappingsIn(Identities& identities) {
    return identities.mutable_ldap()->mutable_mappings();
  }

  // Finds those to leave out before any is stored, and moves those that may deny to the front.
  absl::Status CheckMappings(RepeatedPtrField<Identities::Mapping>& mappings) {
    std::stable_partition(mappings.begin(), mappings.end(),
                          [](const auto& mapping) { return !mapping.only_allows(); });
    RETURN_IF_ERROR(ImportKind("mapping", mappings, MappingsIn, /*only_checks=*/true));
    for (const Identities::Mapping& mapping : mappings) {
      if (mapping.only_allows() || !left_out_.contains({"mapping", NameOf(mapping)})) continue;
      for (const Identities::Mapping& other : mappings)
        LeaveOut("mapping", NameOf(other), admin::LacksDenyingMapping(NameOf(mapping)));
      break;
    }
    return absl::OkStatus();
  }

  void LeaveOut(const std::string& kind, const std::string& name, const std::string& reason) {
    if (!left_out_.emplace(kind, name).second) return;
    job_.report.AddNote("", absl::StrCat(kind, " ", name), reason);
  }

  // The reason why an entry that refers to these must be left out; empty if there is none.
  template <typename Names>
  std::string Missing(const char* kind, const Names& names) const {
    for (const std::string& name : names) {
      if (left_out_.contains({kind, name})) {
        return absl::StrCat("its ", kind, " ", name,
                            " is left out, so it is neither created nor changed");
      }
    }
    return "";
  }
  std::string Lacks(const Identities::Policy& policy) const {
    if (job_.admin != nullptr) return "";  // the destination checks it
    return std::string(iam::ParseNamedPolicy(policy.policy()).status().message());
  }
  std::string Lacks(const Identities::Group& group) const {
    return Missing("policy", group.policies().names());
  }
  std::string Lacks(const Identities::Mapping& mapping) const {
    return Missing("policy", mapping.policies().names());
  }
  std::string Lacks(const Identities::User& user) const {
    if (user.has_ldap()) return Missing("mapping", admin::MappingNamesOf(user.ldap()));
    const std::string reason = Missing("policy", user.policies().names());
    return reason.empty() ? Missing("group", user.groups().names()) : reason;
  }
  std::string Lacks(const Identities::Key& key) const {
    return Missing("user", std::vector{key.user()});
  }

  template <typename Item>
  using Field = RepeatedPtrField<Item>* (Identities::*)();

  template <typename Item, typename Access = Field<Item>>
  absl::Status ImportKind(const std::string& kind, const RepeatedPtrField<Item>& items,
                          Access field, bool only_checks = false) {
    api::ImportIdentitiesRequest request;
    RepeatedPtrField<Item>& batch = *std::invoke(field, *request.mutable_identities());
    size_t bytes = 0;
    for (const Item& item : items) {
      if (const std::string reason = Lacks(item); !reason.empty()) {
        LeaveOut(kind, NameOf(item), reason);
        continue;
      }
      Item changed = item;
      if (!followed_.Reduce(admin::OriginName(item), changed)) continue;
      if (bytes + item.ByteSizeLong() > kIdentityBatchBytes ||
          batch.size() == kIdentityBatchEntries) {
        RETURN_IF_ERROR(ImportBatch(kind, request, batch, only_checks));
        batch.Clear();
        bytes = 0;
      }
      *batch.Add() = std::move(changed);
      bytes += item.ByteSizeLong();
    }
    RETURN_IF_ERROR(ImportBatch(kind, request, batch, only_checks));
    if (only_checks) return absl::OkStatus();
    for (const Item& item : items) {
      if (!left_out_.contains({kind, NameOf(item)})) followed_.Adopt(admin::OriginName(item), item);
    }
    return followed_.Save();
  }

  // `batch` is in `request`.
  template <typename Item>
  absl::Status ImportBatch(const std::string& kind, api::ImportIdentitiesRequest& request,
                           RepeatedPtrField<Item>& batch, bool only_checks) {
    if (batch.empty()) return absl::OkStatus();
    request.set_skip_problems(true);
    request.set_dry_run(true);
    api::ImportIdentitiesResponse response;
    if (job_.admin != nullptr) RETURN_IF_ERROR(job_.admin(request, response));
    for (const auto& entry : response.updated()) {
      if (job_.options.force_settings || replaceable_.contains({kind, entry.name()}) ||
          followed_.Contains(absl::StrCat(kind, " ", entry.name()))) {
        continue;
      }
      LeaveOut(kind, entry.name(),
               "the destination has a different one, which keeps its status, secret and rights; "
               "--force-settings copies it anyway");
    }
    // In a dry run, the others seem to have problems because what they refer to is not created.
    if (!job_.options.dry_run || kind == "policy") {
      for (const auto& entry : response.problems()) LeaveOut(kind, entry.name(), entry.problem());
    }
    if (only_checks) return absl::OkStatus();
    for (int i = batch.size(); i-- > 0;) {
      if (left_out_.contains({kind, NameOf(batch[i])})) batch.DeleteSubrange(i, 1);
    }
    const uint64_t changes = batch.size() - std::min<uint64_t>(response.unchanged(), batch.size());
    if (job_.options.dry_run || changes == 0) {
      job_.report.counts.identities += changes;
      return absl::OkStatus();
    }
    request.set_dry_run(false);
    RETURN_IF_ERROR(job_.admin(request, response));
    for (const auto& entry : response.problems()) LeaveOut(kind, entry.name(), entry.problem());
    job_.report.counts.identities += response.created_size() + response.updated_size();
    return absl::OkStatus();
  }

  const StoreJob& job_;
  FollowedIdentities followed_{job_};
  std::set<Name> left_out_;
  std::set<Name> replaceable_;
};

bool HasImportedIdentities(const StoreJob& job) {
  FollowedIdentities followed(job);
  followed.Load().IgnoreError();
  return !followed.empty();
}

// The archive does not name the root user. A key that MinIO accepts and does not list is that user's.
std::string RootUserOf(const admin::minio::ArchiveFiles& files, const StoreOptions& source) {
  if (!source.session_token.empty()) return "";
  for (const char* name : {"users", "svcaccts"}) {
    if (!files.contains(name)) return "";
    if (nlohmann::json::parse(files.at(name), nullptr, false).contains(source.key_id)) return "";
  }
  return source.key_id;
}

absl::Status CallIfSupported(const StoreJob& job, const api::RecordOriginRequest& request,
                             api::RecordOriginResponse& response) {
  if (job.admin == nullptr || job.origin.empty()) return absl::OkStatus();
  absl::Status status = job.admin(request, response);
  const bool lacks_method =
      absl::IsUnimplemented(status) || absl::IsNotFound(status) || absl::IsPermissionDenied(status);
  return lacks_method ? absl::OkStatus() : status;
}

}  // namespace

absl::StatusOr<api::Identities> FetchIdentities(const StoreJob& job, const StoreOptions& source) {
  StoreRequest request;
  request.admin_route = "export-iam";
  const absl::StatusOr<StoreReply> reply = job.source.CallWithRetries(request);
  if (absl::IsPermissionDenied(reply.status())) {
    return absl::PermissionDeniedError("the source's key may not export them (admin:ExportIAM)");
  }
  if (absl::IsUnavailable(reply.status())) return reply.status();
  if (!reply.ok()) {
    return absl::UnimplementedError(
        "the source does not export them; see 'ballast key create --id ID --secret SECRET'");
  }
  ASSIGN_OR_RETURN(const auto files, admin::minio::UnzipArchive(reply->body));
  return IdentitiesOfFiles(files, RootUserOf(files, source), job.report);
}

absl::StatusOr<api::Identities> IdentitiesOfFiles(const admin::minio::ArchiveFiles& files,
                                                  absl::string_view root_user, Report& report) {
  ASSIGN_OR_RETURN(auto archive, admin::minio::IdentitiesOfArchive(files, root_user));
  for (const admin::minio::Omission& omission : archive.omissions) {
    report.AddNote("", absl::StrCat(omission.kind, " ", omission.name), omission.reason);
  }
  return std::move(archive.identities);
}

void ImportIdentities(const StoreJob& job, api::Identities identities) {
  if (job.admin == nullptr && !job.options.dry_run) {
    if (identities.ByteSizeLong() == 0) return;
    return job.report.AddNote("", kIdentitiesSubject,
                              "--destination-key cannot create them; use --cluster or --endpoint");
  }
  const absl::Status status = IdentityImport(job).Run(identities);
  if ((absl::IsPermissionDenied(status) || absl::IsUnimplemented(status)) &&
      !HasImportedIdentities(job)) {
    job.report.AddNote("", kIdentitiesSubject, std::string(status.message()));
  } else if (!status.ok()) {
    job.report.AddFailure("", "", "", absl::StrCat(kIdentitiesSubject, ": ", status.message()));
  }
}

void ImportSourceIdentities(const StoreJob& job, const StoreOptions& source) {
  absl::StatusOr<api::Identities> identities = FetchIdentities(job, source);
  if (identities.ok()) NoteSourceIntegrations(job, source);
  if (identities.ok()) return ImportIdentities(job, *std::move(identities));
  const std::string reason(identities.status().message());
  if (!HasImportedIdentities(job)) return job.report.AddNote("", kIdentitiesSubject, reason);
  job.report.AddFailure("", "", "",
                        absl::StrCat(kIdentitiesSubject, " may have been revoked: ", reason));
}

std::string OriginOfDeployment(const std::string& minio_id) { return "disks " + minio_id; }

std::string OriginOfUrl(StoreJob job, absl::string_view url) {
  StoreRequest request;
  request.admin_route = "info";
  const StoreReply reply = job.source.Call(request).value_or(StoreReply());
  auto info = nlohmann::json::parse(reply.body, nullptr, /*allow_exceptions=*/false);
  if (info.is_object() && info["deploymentID"].is_string()) {
    job.origin = OriginOfDeployment(info["deploymentID"].get<std::string>());
    if (!ReadImportOrigin(job).value_or(Supplied()).empty()) return job.origin;
  }
  return std::string(absl::StripSuffix(url, "/"));
}

absl::StatusOr<Supplied> ReadImportOrigin(const StoreJob& job) {
  api::RecordOriginRequest request;
  request.set_source(job.origin);
  api::RecordOriginResponse response;
  RETURN_IF_ERROR(CallIfSupported(job, request, response));
  Supplied supplied;
  for (const api::OriginEntry& entry : response.entries()) {
    const auto digests = nlohmann::json::parse(entry.digests(), nullptr, false);
    if (!digests.is_object()) continue;
    for (const auto& [field, digest] : digests.items()) {
      if (digest.is_string()) supplied[entry.name()][field] = digest.get<std::string>();
    }
  }
  return supplied;
}

absl::Status ChangeImportOrigin(const StoreJob& job, const Supplied& changes) {
  if (job.options.dry_run) return absl::OkStatus();
  api::RecordOriginResponse response;
  for (const api::RecordOriginRequest& request : admin::PlanOriginRequests(job.origin, changes))
    RETURN_IF_ERROR(CallIfSupported(job, request, response));
  return absl::OkStatus();
}

}  // namespace ballast::s3::importer
