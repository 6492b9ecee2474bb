// SPDX-License-Identifier: Apache-2.0
#include "tools/import/identity_import.h"

#include <algorithm>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "gateway/admin/ldap/entries.h"
#include "gateway/s3/policy/policy.h"
#include "gateway/transfer/setting_documents.h"
#include "tools/import/followed_identities.h"
#include "tools/import/source_integrations.h"

namespace ballast::s3::importer {
namespace {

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
      if (IsSameSetting(wanted.policy(), stored->policy())) wanted.set_policy(stored->policy());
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

}  // namespace ballast::s3::importer
