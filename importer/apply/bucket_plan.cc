// SPDX-License-Identifier: Apache-2.0
#include "importer/apply/bucket_plan.h"

#include <optional>
#include <pugixml.hpp>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "admin/methods/identity/identity_transfer.h"
#include "admin/methods/ldap/entries.h"
#include "admin/rate_limits.h"
#include "catalog/buckets/bucket.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/documents/interim_policy.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/setting_table.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"
#include "importer/apply/bucket_documents.h"
#include "protos/admin_s3.pb.h"
#include "protos/admin_undo.pb.h"

namespace ballast::apply {
namespace {

using s3::setting::Phase;

bool SetsUndo(const api::Bucket& stored, const std::optional<uint64_t>& window_ms,
              api::SetUndoWindowRequest& request) {
  const bool is_default = !stored.has_undo() || stored.undo().is_default();
  window_ms.has_value() ? request.set_window_ms(*window_ms) : request.set_window("default");
  return window_ms.has_value() ? is_default || stored.undo().window_ms() != *window_ms
                               : !is_default;
}

bool SetsCompression(const api::Bucket& stored, const std::string& wanted,
                     api::SetBucketCompressionRequest& request) {
  request.set_compression(wanted);
  return stored.compression() != (wanted == "default" ? "" : wanted);
}

bool SetsClass(const api::Bucket& stored, const std::string& wanted,
               api::SetBucketClassRequest& request) {
  request.set_storage_class(wanted);
  return stored.storage_class() != (wanted == "STANDARD" ? "" : wanted);
}

bool SetsQuota(const api::Bucket& stored, const uint64_t& bytes, api::SetQuotaRequest& request) {
  request.set_quota_bytes(bytes);
  return stored.quota_bytes() != bytes;
}

bool SetsLimits(const api::Bucket& stored, const api::RateLimits& wanted,
                api::SetBucketLimitsRequest& request) {
  *request.mutable_limits() = wanted;
  return admin::MergeLimits(stored.limits()) != admin::MergeLimits(wanted);
}

class BucketPlanner {
 public:
  BucketPlanner(const WantedBucket& wanted, BucketApi& api, const AdminCall& admin,
                Problems& problems)
      : wanted_(wanted), api_(api), admin_(admin), problems_(problems) {}

  absl::StatusOr<BucketPlan> Plan() {
    const absl::StatusOr<std::string> versioning =
        api_.Send("GET", wanted_.name, "versioning", "", "");
    exists_ = !absl::IsNotFound(versioning.status());
    if (exists_) {
      RETURN_IF_ERROR(versioning.status());
      RETURN_IF_ERROR(CheckFork());
    } else {
      problems_.Check(wanted_.line, "name", s3::CheckNewBucketName(wanted_.name));
      if (wanted_.fork.has_value()) {
        AddCall("", wanted_.fork->line, wanted_.fork->value);
      } else {
        AddRequest("", wanted_.line, "PUT", "", "");
      }
    }
    versioning_ = versioning.value_or("");
    for (const s3::setting::Row& row : s3::setting::Rows()) {
      if (row.apply.how.has_value()) RETURN_IF_ERROR(PlanRow(row));
    }
    RETURN_IF_ERROR(PlanControls());
    return std::move(plan_);
  }

 private:
  // A setting needs a handler only if it is not a document that can be compared and replaced.
  absl::Status PlanRow(const s3::setting::Row& row) {
    const std::string field(row.apply.how->front());
    if (field == "encryption") return PlanEncryption();
    if (field == "versioning") return PlanVersioning();
    if (field == "object_lock") return PlanLock();
    if (field == "quota") return PlanCall("quota", wanted_.quota_bytes, SetsQuota);
    if (field == "limits") return PlanCall("limits", wanted_.limits, SetsLimits);
    if (field == "undo") return PlanCall("undo", wanted_.undo_window_ms, SetsUndo);
    if (field == "compression")
      return PlanCall("compression", wanted_.compression, SetsCompression);
    if (field == "storage_class")
      return PlanCall("storage_class", wanted_.storage_class, SetsClass);
    if (field == "anonymous") return PlanAcl();
    if (field == "policy") return PlanPolicy();
    if (field == "owner") return PlanOwner();
    if (field == "ownership" || field == "public_access_block") return absl::OkStatus();  // last
    return PlanDocument(field.c_str(), row.subresource, wanted_.DocumentOf(field)).status();
  }

  // Empty if the bucket has no such setting.
  absl::StatusOr<std::string> Read(const char* subresource) {
    const bool inherits =
        !exists_ && wanted_.fork.has_value() && absl::string_view(subresource) == "encryption";
    if (!exists_ && !inherits) return "";
    return api_.Read(inherits ? wanted_.fork->value.parent() : wanted_.name, subresource);
  }

  // Requires: the setting exists, or no mode is wanted.
  absl::StatusOr<bool> ChangesMode(const char* subresource) {
    const std::string wanted = wanted_.ModeOf(subresource);
    if (wanted.empty()) return false;
    ASSIGN_OR_RETURN(const std::string stored, api_.ReadMode(wanted_.name, subresource));
    const auto is_default = [](const std::string& mode) {
      return mode != kAnonymousScope && mode != kVaryingMinimum;
    };
    return is_default(stored) != is_default(wanted);
  }

  void AddRequest(const char* setting, int line, const char* method, const char* subresource,
                  const std::string& body) {
    const std::string mode = body.empty() ? "" : wanted_.ModeOf(subresource);
    plan_.steps.push_back(
        {setting, line, [&api = api_, name = wanted_.name, method, subresource, body, mode] {
           return api.Send(method, name, subresource, body, mode).status();
         }});
  }

  void AddCall(const char* setting, int line, const auto& request) {
    plan_.steps.push_back({setting, line, [&call = admin_, request] {
                             return call(request, *admin::Method::Of(request).NewResponse());
                           }});
  }

  void AddWrite(const char* setting, const char* subresource, const AtLine<std::string>& document) {
    AddRequest(setting, document.line, document.value.empty() ? "DELETE" : "PUT", subresource,
               document.value);
  }

  // Returns whether it differs.
  absl::StatusOr<bool> PlanDocument(const char* setting, const char* subresource,
                                    const WantedBucket::Setting& document) {
    if (!document.has_value()) return false;
    ASSIGN_OR_RETURN(const std::string stored, Read(subresource));
    // Other programs write the same rules in other forms.
    const auto meaning = [setting](const std::string& text) {
      return nlohmann::json(DescribeDocument(setting, text));
    };
    const bool is_same = absl::string_view(subresource) == "policy"
                             ? s3::setting::IsEquivalent(stored, document->value)
                             : meaning(stored) == meaning(document->value);
    if (is_same || s3::setting::IsSameDocument(stored, document->value)) {
      if (stored.empty()) return false;
      ASSIGN_OR_RETURN(const bool changes_mode, ChangesMode(subresource));
      if (!changes_mode) return false;
    }
    AddWrite(setting, subresource, *document);
    return true;
  }

  absl::Status PlanEncryption() {
    if (!wanted_.encryption.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string stored, Read("encryption"));
    AtLine<std::string> document = *wanted_.encryption;
    if (DescribeDocument("encryption", document.value) == document.value)
      return PlanDocument("encryption", "encryption", document).status();
    const auto present = s3::EncryptionSetting::Load(stored);
    const auto wanted = s3::EncryptionSetting::Load(document.value);
    if (wanted.uses_kms) {
      if (present.uses_kms && present.key_id == wanted.key_id) return absl::OkStatus();
      document.value = WithDefaultEncryption(stored, /*uses_kms=*/true, wanted.key_id);
    } else if (stored.empty() == document.value.empty()) {
      return absl::OkStatus();
    }
    AddWrite("encryption", "encryption", document);
    absl::Status usable = stored.empty() ? api_.CheckEncryption() : absl::OkStatus();
    if (!absl::IsFailedPrecondition(usable) && !absl::IsUnimplemented(usable)) return usable;
    problems_.Check(wanted_.encryption->line, "encryption", usable);
    return absl::OkStatus();
  }

  absl::Status PlanVersioning() {
    if (!wanted_.versioning.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string lock, Read("object-lock"));
    pugi::xml_document stored;
    if (const auto& state = wanted_.versioning;
        state->value != s3::TextOf(LoadXml(stored, versioning_), "Status")) {
      if (!lock.empty()) {
        problems_.Add(state->line, "the bucket has object lock, so versioning must stay enabled");
      } else if (state->value.empty()) {
        problems_.Add(state->line, "the bucket has been versioned; use 'versioning: suspended'");
      }
      AddWrite("versioning", "versioning", {VersioningDocument(state->value), state->line});
    }
    return absl::OkStatus();
  }

  absl::Status PlanLock() {
    if (!wanted_.locked.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string lock, Read("object-lock"));
    if (!wanted_.locked->value) {
      if (!lock.empty()) {
        problems_.Add(wanted_.locked->line,
                      "the bucket has object lock, which cannot be turned off");
      }
    } else if (lock.empty()) {
      AddWrite("object_lock", "object-lock",
               wanted_.retention.value_or(
                   AtLine<std::string>{s3::LockEnabledDocument(), wanted_.locked->line}));
    } else {
      return PlanDocument("retention", "object-lock", wanted_.retention).status();
    }
    return absl::OkStatus();
  }

  // Empty if the bucket does not exist.
  absl::StatusOr<v1::admin::Bucket> ReadSummary() {
    v1::admin::Bucket stored;
    if (exists_) {
      v1::admin::GetBucketRequest get;
      get.set_bucket(wanted_.name);
      RETURN_IF_ERROR(admin_(get, stored));
    }
    return stored;
  }

  absl::Status CheckFork() {
    if (!wanted_.fork.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const v1::admin::Bucket stored, ReadSummary());
    const v1::admin::CreateForkRequest& wanted = wanted_.fork->value;
    if (stored.fork().parent() != wanted.parent() ||
        stored.fork().snapshot() != wanted.snapshot() ||
        stored.fork().at_unix_ms() != wanted.at_unix_ms()) {
      problems_.Add(wanted_.fork->line,
                    "the bucket exists and is not this fork; after a detach, remove 'fork_of'");
    }
    return absl::OkStatus();
  }

  // For a setting that GetBucket shows. `differs` also completes the request.
  template <typename Request, typename Value>
  absl::Status PlanCall(const char* setting, const std::optional<AtLine<Value>>& wanted,
                        bool (*differs)(const api::Bucket&, const Value&, Request&)) {
    if (!wanted.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const api::Bucket stored, ReadSummary());
    Request request;
    request.set_bucket(wanted_.name);
    if (differs(stored, wanted->value, request)) AddCall(setting, wanted->line, request);
    return absl::OkStatus();
  }

  absl::Status PlanPolicy() {
    const char* const setting = wanted_.closes_acl ? "anonymous" : "policy";
    ASSIGN_OR_RETURN(const bool differs, PlanDocument(setting, "policy", wanted_.policy));
    if (!differs) return absl::OkStatus();
    s3::Bucket present;
    present.name = wanted_.name;
    ASSIGN_OR_RETURN(present.public_access_block, Read("publicAccessBlock"));
    s3::Bucket goal = present;
    if (!problems_.Check(wanted_.policy->line, setting, s3::SetPolicy(goal, wanted_.policy->value)))
      return absl::OkStatus();
    ASSIGN_OR_RETURN(present.policy, Read("policy"));
    goal.policy_for_anonymous = wanted_.policy_scope == kAnonymousScope;
    if (!present.policy.empty()) {
      ASSIGN_OR_RETURN(const bool changes_scope, ChangesMode("policy"));
      present.policy_for_anonymous = goal.policy_for_anonymous != changes_scope;
    }
    const std::vector<s3::setting::Step> steps = s3::setting::PlanSteps(present, goal);
    if (steps.empty() || steps.back().phase != Phase::kOpen) return absl::OkStatus();
    const bool stays = steps.size() == 1;
    const s3::Bucket& interim = stays ? present : steps.front().result;
    if (!s3::SetPolicy(goal, interim.policy).ok()) return absl::OkStatus();
    const bool is_limited = interim.policy_for_anonymous && !interim.policy.empty();
    plan_.steps.back().close = [&api = api_, name = wanted_.name, stays, text = interim.policy,
                                scope = is_limited ? kAnonymousScope : ""] {
      return stays ? absl::OkStatus() : api.Write(name, "policy", text, scope);
    };
    return absl::OkStatus();
  }

  absl::Status PlanAcl() {
    if (!wanted_.closes_acl) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string text, Read("acl"));
    const std::string closed = WithoutAnonymousGrants(text);
    if (!closed.empty()) AddWrite("acl", "acl", {closed, wanted_.policy->line});
    return absl::OkStatus();
  }

  absl::Status PlanOwner() {
    if (!wanted_.owner.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string acl, Read("acl"));
    if (wanted_.owner->value != (exists_ ? OwnerOfAcl(acl) : "")) {
      v1::admin::AssignBucketRequest request;
      request.set_bucket(wanted_.name);
      request.set_user(wanted_.owner->value);
      AddCall("owner", wanted_.owner->line, request);
      // A new bucket has nothing to protect from its creator, who may need to own it to set the policy.
      plan_.steps.back().phase = exists_ ? Phase::kHandOver : Phase::kOpen;
    }
    return absl::OkStatus();
  }

  // They name users and the owner, and each of them can make the store refuse what precedes it.
  absl::Status PlanControls() {
    const size_t first = plan_.steps.size();
    if (WantedBucket::Setting& acl = wanted_.DocumentOf("acl"); acl.has_value()) {
      ASSIGN_OR_RETURN(const std::string stored, Read("acl"));
      if (acl->value.empty() && exists_) {
        acl->value =
            PrivateAcl(wanted_.owner.has_value() ? wanted_.owner->value : OwnerOfAcl(stored));
      }
      RETURN_IF_ERROR(PlanDocument("acl", "acl", acl).status());
    }
    RETURN_IF_ERROR(
        PlanDocument("ownership", "ownershipControls", wanted_.DocumentOf("ownership")).status());
    RETURN_IF_ERROR(PlanDocument("public_access_block", "publicAccessBlock",
                                 wanted_.DocumentOf("public_access_block"))
                        .status());
    for (size_t i = first; i < plan_.steps.size(); ++i) plan_.steps[i].phase = Phase::kOpen;
    return absl::OkStatus();
  }

  WantedBucket wanted_;
  BucketApi& api_;
  const AdminCall& admin_;
  Problems& problems_;
  bool exists_ = false;
  std::string versioning_;  // the stored document
  BucketPlan plan_;
};

using Identities = api::Identities;

constexpr char kWholeEntry[] = "all";

std::string FileEntry(absl::string_view kind, absl::string_view name) {
  return absl::StrCat(kFileEntryPrefix, kind, " ", name);
}

std::string FileEntry(const api::AttachLdapPoliciesRequest& mapping) {
  return FileEntry("mapping",
                   admin::MappingName(mapping.user() + mapping.group(), mapping.has_group()));
}

std::string DigestOfRequest(const admin::Message& request) {
  return s3::DigestOfValue(request.SerializeAsString());
}

bool AdmitsUsers(const api::PutIntegrationRequest& integration) {
  return absl::StartsWith(integration.entry(), "identity_");
}

// Calls `visit` with the name of each setting as in BucketPlan, and its member. Object lock cannot be undone.
template <typename Bucket, typename Visit>
void ForEachSetting(Bucket& bucket, Visit visit) {
  visit("versioning", bucket.versioning);
  visit("retention", bucket.retention);
  visit("encryption", bucket.encryption);
  visit("tags", bucket.tags);
  visit("cors", bucket.cors);
  visit("lifecycle", bucket.lifecycle);
  visit("policy", bucket.policy);
  visit("quota", bucket.quota_bytes);
  visit("owner", bucket.owner);
  visit("undo", bucket.undo_window_ms);
  visit("limits", bucket.limits);
  visit("compression", bucket.compression);
  visit("storage_class", bucket.storage_class);
  visit("events", bucket.events);
  for (auto& [field, document] : bucket.documents) visit(field, document);
}

std::string SettingText(const std::string& value) { return value; }
std::string SettingText(uint64_t value) { return absl::StrCat(value); }
std::string SettingText(const std::optional<uint64_t>& value) {
  return value.has_value() ? SettingText(*value) : "";
}
std::string SettingText(const admin::Message& value) { return value.SerializeAsString(); }

s3::FieldDigests DigestBucket(const WantedBucket& bucket) {
  s3::FieldDigests digests;
  ForEachSetting(bucket, [&](const std::string& field, const auto& setting) {
    if (setting.has_value())
      digests[field] = s3::DigestOfValue(SettingText(setting->value) + bucket.ModeOf(field));
  });
  return digests;
}

template <typename Items, typename Predicate>
void EraseItems(Items& items, Predicate is_erased) {
  for (int i = items.size(); i-- > 0;) {
    if (is_erased(items[i])) items.DeleteSubrange(i, 1);
  }
}

class RepetitionFilter {
 public:
  RepetitionFilter(Document& document, const s3::StartOrigin& origin, BucketApi& api,
                   const AdminCall& admin)
      : document_(document), origin_(origin), api_(api), admin_(admin) {}

  // Each kind follows those that can refer to it, except for the users, whom nothing brings back.
  absl::Status Run() {
    Identities& wanted = document_.identities;
    if (wanted.ByteSizeLong() != 0) {
      RETURN_IF_ERROR(admin_(api::ExportIdentitiesRequest(), exported_));
      admin::SplitPrimaryKeys(exported_);
      stored_ = admin::DigestIdentities(exported_);
    }
    EraseItems(*wanted.mutable_users(), [this](auto& user) { return !KeepsUser(user); });
    EraseItems(*wanted.mutable_keys(), [this](auto& key) { return !KeepsKey(key); });
    EraseItems(*wanted.mutable_groups(), [this](auto& group) { return !KeepsGroup(group); });
    std::erase_if(document_.ldap_mappings, [this](const auto& one) { return !KeepsMapping(one); });
    EraseItems(*wanted.mutable_policies(), [this](auto& policy) { return !KeepsPolicy(policy); });
    std::erase_if(document_.integrations,
                  [this](const auto& one) { return !KeepsIntegration(one); });
    for (WantedBucket& bucket : document_.buckets) RETURN_IF_ERROR(FilterBucket(bucket));
    std::erase_if(document_.protections, [this](const auto& one) {
      return origin_.Repeats(FileEntry("protection", one.value.bucket()), kWholeEntry,
                             DigestOfRequest(one.value));
    });
    if (document_.settings.has_value() &&
        origin_.Repeats(FileEntry("settings", ""), kWholeEntry,
                        s3::DigestOfValue(document_.settings->value.dump()))) {
      document_.settings.reset();
    }
    return absl::OkStatus();
  }

 private:
  void Warn(int line, absl::string_view subject, absl::string_view what) {
    document_.warnings.push_back(
        Located(document_.path, line,
                absl::StrCat(subject, " ", what, "; 'ballast apply' applies the file again")));
  }
  void Warn(const std::string& kind, const std::string& name, absl::string_view what) {
    const auto line = document_.lines.find({kind, name});
    Warn(line == document_.lines.end() ? 1 : line->second, absl::StrCat(kind, " '", name, "'"),
         what);
  }

  bool IsRemoved(const std::string& kind, const std::string& name) const {
    return origin_.Knows(FileEntry(kind, name)) && !stored_.contains(absl::StrCat(kind, " ", name));
  }
  bool IsUnchanged(const std::string& kind, const std::string& name,
                   const admin::Message& entry) const {
    return absl::c_all_of(admin::DigestFields(entry), [&](const auto& field) {
      return origin_.Repeats(FileEntry(kind, name), field.first, field.second);
    });
  }

  void OmitRepeated(const std::string& kind, const std::string& name, admin::Message& entry) {
    std::set<std::string> kept;
    admin::OmitFields(entry, [&](const std::string& field, const std::string& digest) {
      if (!origin_.Repeats(FileEntry(kind, name), field, digest)) return false;
      const std::string holder = absl::StrCat(field == "secret" ? "key" : kind, " ", name);
      if (!stored_.contains(holder)) {  // a user's primary key
        kept.insert(field);
        return true;
      }
      const std::string* const stored = s3::FindDigest(stored_, holder, field);
      if (stored == nullptr ? digest.empty() : *stored == digest) return true;
      // A secret that cannot be decrypted must be replaced. A group may have a Deny.
      if (field == "secret" && stored == nullptr) return false;
      if (field == "disabled" && !digest.empty() && kind != "group") return false;
      kept.insert(field.substr(0, field.find(' ')));
      return true;
    });
    if (!kept.empty())
      Warn(kind, name, "was changed by hand, and keeps its " + absl::StrJoin(kept, ", "));
  }

  bool StaysRemoved(const std::string& kind, const std::string& name) {
    Warn(kind, name, "was removed, and stays so");
    return false;
  }

  void Need(const char* kind, const google::protobuf::RepeatedPtrField<std::string>& names) {
    for (const std::string& name : names) needed_.emplace(kind, name);
  }

  bool KeepsUser(Identities::User& user) {
    if (IsRemoved("user", user.name())) {
      removed_users_.insert(user.name());
      return StaysRemoved("user", user.name());
    }
    OmitRepeated("user", user.name(), user);
    Need("policy", user.policies().names());
    Need("group", user.groups().names());
    return true;
  }

  bool KeepsKey(Identities::Key& key) {
    if (IsRemoved("key", key.id())) return StaysRemoved("key", key.id());
    if (removed_users_.contains(key.user())) {
      Warn("key", key.id(), "is not created, because its user was removed");
      return false;
    }
    OmitRepeated("key", key.id(), key);
    return true;
  }

  bool KeepsGroup(Identities::Group& group) {
    if (!IsRemoved("group", group.name())) {
      OmitRepeated("group", group.name(), group);
    } else if (IsUnchanged("group", group.name(), group) &&
               !needed_.contains({"group", group.name()})) {
      return StaysRemoved("group", group.name());
    } else {
      admin::OmitFields(group, [&](const std::string& field, const std::string& digest) {
        return absl::StartsWith(field, "members ") &&
               origin_.Repeats(FileEntry("group", group.name()), field, digest);
      });
    }
    EraseItems(*group.mutable_members(),
               [this](const std::string& user) { return removed_users_.contains(user); });
    Need("policy", group.policies().names());
    return true;
  }

  bool KeepsPolicy(Identities::Policy& policy) {
    if (!IsUnchanged("policy", policy.name(), policy)) return true;
    const auto stored = absl::c_find_if(
        exported_.policies(), [&policy](const auto& one) { return one.name() == policy.name(); });
    if (stored == exported_.policies().end()) {
      api::GetNamedPolicyRequest get;
      get.set_name(policy.name());
      api::NamedPolicy built_in;
      const bool is_same = admin_(get, built_in).ok() && built_in.policy() == policy.policy();
      return is_same || needed_.contains({"policy", policy.name()}) ||
             StaysRemoved("policy", policy.name());
    }
    if (admin::DigestFields(*stored) != admin::DigestFields(policy))
      Warn("policy", policy.name(), "was changed by hand, and keeps its text");
    policy = *stored;
    return true;
  }

  bool KeepsMapping(const AtLine<api::AttachLdapPoliciesRequest>& wanted) {
    api::AttachLdapPoliciesRequest request = wanted.value;
    request.set_dry_run(true);
    api::AttachLdapPoliciesResponse response;
    if (origin_.Repeats(FileEntry(request), kWholeEntry, DigestOfRequest(wanted.value)) &&
        admin_(request, response).ok()) {
      if (response.attached().empty() && response.detached().empty()) return true;
      Warn(wanted.line, "the DN", "was changed by hand, and keeps its policies");
      return false;
    }
    Need("policy", request.attach());
    return true;
  }

  bool KeepsIntegration(const AtLine<api::PutIntegrationRequest>& wanted) {
    api::PutIntegrationRequest request = wanted.value;
    request.set_dry_run(true);
    request.set_skip_test(true);
    api::PutIntegrationResponse response;
    if (!origin_.Repeats(FileEntry("integration", request.entry()), kWholeEntry,
                         DigestOfRequest(wanted.value)) ||
        !admin_(request, response).ok() || response.changed_keys().empty()) {
      return true;
    }
    Warn("integration", request.entry(), "was changed by hand, and stays so");
    return false;
  }

  absl::Status FilterBucket(WantedBucket& bucket) {
    if (bucket.owner.has_value() && removed_users_.contains(bucket.owner->value))
      bucket.owner.reset();
    std::set<std::string> repeated;
    for (const auto& [field, digest] : DigestBucket(bucket)) {
      if (origin_.Repeats(FileEntry("bucket", bucket.name), field, digest)) repeated.insert(field);
    }
    if (repeated.empty()) return absl::OkStatus();
    Problems reported_later(document_.path);
    ASSIGN_OR_RETURN(const BucketPlan plan, PlanBucket(bucket, api_, admin_, reported_later));
    const bool exists = plan.steps.empty() || !plan.steps.front().setting.empty();
    std::set<std::string> kept;
    for (const BucketPlan::Step& step : plan.steps) {
      const std::string field = step.setting == "anonymous" ? "policy" : step.setting;
      if (repeated.contains(field) &&
          (exists || field == "policy" || field == "owner" || field == "acl"))
        kept.insert(field);
    }
    if (kept.empty()) return absl::OkStatus();
    ForEachSetting(bucket, [&](const std::string& field, auto& setting) {
      if (field != "policy" && kept.contains(field)) setting.reset();
    });
    if (kept.contains("policy") && exists) {
      bucket.policy.reset();
      bucket.closes_acl = false;
    } else if (kept.contains("policy")) {
      bucket.policy->value = s3::Intersection(bucket.policy->value, "");
    }
    Warn("bucket", bucket.name,
         exists ? "was changed by hand, and keeps its " + absl::StrJoin(kept, ", ")
                : "was removed, and is created again without giving anybody access");
    return absl::OkStatus();
  }

  Document& document_;
  const s3::StartOrigin& origin_;
  BucketApi& api_;
  const AdminCall& admin_;
  Identities exported_;
  s3::Supplied stored_;  // its digests
  std::set<std::string> removed_users_;
  std::set<std::pair<std::string, std::string>> needed_;  // by a field that is applied
};

}  // namespace

absl::StatusOr<BucketPlan> PlanBucket(const WantedBucket& wanted, BucketApi& api,
                                      const AdminCall& admin, Problems& problems) {
  return BucketPlanner(wanted, api, admin, problems).Plan();
}

s3::Supplied DigestDocument(const Document& document) {
  s3::Supplied supplied;
  for (auto& [name, digests] : admin::DigestIdentities(document.identities))
    supplied[kFileEntryPrefix + name] = std::move(digests);
  for (const WantedBucket& bucket : document.buckets) {
    if (s3::FieldDigests digests = DigestBucket(bucket); !digests.empty())
      supplied[FileEntry("bucket", bucket.name)] = std::move(digests);
  }
  for (const auto& [one, line] : document.protections)
    supplied[FileEntry("protection", one.bucket())] = {{kWholeEntry, DigestOfRequest(one)}};
  if (document.settings.has_value()) {
    supplied[FileEntry("settings", "")] = {
        {kWholeEntry, s3::DigestOfValue(document.settings->value.dump())}};
  }
  for (const auto& [mapping, line] : document.ldap_mappings)
    supplied[FileEntry(mapping)] = {{kWholeEntry, DigestOfRequest(mapping)}};
  for (const auto& [one, line] : document.integrations) {
    if (AdmitsUsers(one))
      supplied[FileEntry("integration", one.entry())] = {{kWholeEntry, DigestOfRequest(one)}};
  }
  return supplied;
}

absl::StatusOr<Document> WithoutRepetitions(Document document, const s3::StartOrigin& origin,
                                            BucketApi& api, const AdminCall& admin) {
  RETURN_IF_ERROR(RepetitionFilter(document, origin, api, admin).Run());
  return document;
}

}  // namespace ballast::apply
