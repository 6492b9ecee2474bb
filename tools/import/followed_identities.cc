// SPDX-License-Identifier: Apache-2.0
#include "tools/import/followed_identities.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "tools/import/import_origin.h"

namespace ballast::s3::importer {
namespace {

constexpr int kRevocationsPerRequest = 250;

std::string DigestOrDefault(const Supplied& supplied, const std::string& name,
                            const std::string& field) {
  const std::string* const digest = FindDigest(supplied, name, field);
  return digest == nullptr ? "" : *digest;
}

// An omitted field would keep its value at the destination.
void SetToDefault(admin::Message& entry, const std::string& name) {
  const auto* const field = entry.GetDescriptor()->FindFieldByName(name);
  if (field == nullptr || field->is_repeated() || name == "secret") return;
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

}  // namespace

absl::Status FollowedIdentities::Load() {
  ASSIGN_OR_RETURN(earlier_, ReadImportOrigin(job_));
  std::erase_if(earlier_,
                [](const auto& one) { return absl::StartsWith(one.first, kBucketOriginPrefix); });
  if (earlier_.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(job_.admin(api::ExportIdentitiesRequest(), exported_));
  admin::SplitPrimaryKeys(exported_);
  stored_ = admin::DigestIdentities(exported_);
  return absl::OkStatus();
}

absl::Status FollowedIdentities::Revoke(absl::FunctionRef<bool(const std::string& name)> is_gone) {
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
      job_.report.AddNote("", name, "it is revoked, because the source no longer has it as it was");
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

bool FollowedIdentities::Reduce(const std::string& name, admin::Message& entry) {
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
    const std::string before = DigestOrDefault(earlier_, name, field);
    const std::string here = DigestOrDefault(stored_, name, field);
    if (digest == here) return true;
    if (digest == before) {
      job_.report.AddNote("", name,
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

void FollowedIdentities::Adopt(const std::string& name, const admin::Message& entry) {
  FieldDigests digests = std::move(disputed_[name]);
  digests.merge(admin::DigestFields(entry));
  if (!Contains(name) || digests != earlier_.at(name)) unsaved_[name] = std::move(digests);
}

absl::Status FollowedIdentities::Save() {
  return ChangeImportOrigin(job_, std::exchange(unsaved_, {}));
}

}  // namespace ballast::s3::importer
