// SPDX-License-Identifier: Apache-2.0
#include "importer/apply/provision.h"

#include <yaml-cpp/emitter.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "catalog/documents/undo_window_text.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "importer/apply/bucket_documents.h"
#include "importer/apply/sections.h"

namespace ballast::apply {
namespace {

using admin::Json;

Json NamesJson(const auto& names) { return std::ranges::to<std::vector<std::string>>(names); }

Json PolicyJson(const std::string& text) {
  if (text.empty()) return "none";
  const Json json = Json::parse(text, nullptr, /*allow_exceptions=*/false);
  // In the fields of a file, every value is text.
  const bool has_only_texts =
      json.is_object() && std::ranges::all_of(json.flatten(), &Json::is_string);
  return has_only_texts ? json : Json(json.is_object() ? json.dump() : text);
}

Json LimitsJson(const api::RateLimits& limits) {
  Json json;
  if (limits.requests_per_second() != 0) json["requests"] = limits.requests_per_second();
  if (limits.bytes_per_second() != 0) json["bandwidth"] = limits.bytes_per_second();
  return json.is_null() ? "none" : json;
}

class Exporter {
 public:
  Exporter(BucketApi& api, const AdminCall& admin) : api_(api), admin_(admin) {}

  absl::StatusOr<Exported> Run() {
    file_["optional_secrets"] = true;
    RETURN_IF_ERROR(AddStore());
    RETURN_IF_ERROR(AddIntegrations());
    RETURN_IF_ERROR(AddBuckets());
    RETURN_IF_ERROR(AddIdentities());
    RETURN_IF_ERROR(AddSections());
    return Exported{std::move(file_), std::move(left_out_)};
  }

 private:
  template <typename Response>
  absl::StatusOr<Response> Ask(const admin::Message& request) {
    Response response;
    RETURN_IF_ERROR(admin_(request, response));
    return response;
  }

  void LeaveOut(absl::string_view what, absl::string_view name) {
    left_out_.push_back(absl::StrCat(what, " ", ShellWord(name)));
  }

  // A name that no other secret has.
  std::string VariableFor(absl::string_view owner) {
    std::string name = absl::StrCat("SECRET_", absl::AsciiStrToUpper(owner));
    std::ranges::replace_if(
        name, [](char c) { return !absl::ascii_isalnum(c); }, '_');
    while (!variables_.insert(name).second) name += "_";
    return name;
  }

  Json ProtectionOf(const std::string& bucket) const {
    const auto& rules = protection_.rules();
    const auto rule = std::ranges::find(rules, bucket, &api::ProtectionReport::Rule::bucket);
    if (rule == rules.end()) return "default";
    return {{"survive", rule->survive()}, {"erasure", rule->erasure()}};
  }

  absl::Status AddStore() {
    ASSIGN_OR_RETURN(protection_, Ask<api::ProtectionReport>(api::GetProtectionRequest()));
    file_["protection"] = ProtectionOf("");
    file_["settings"] = DescribeSettings(protection_.settings());
    api::ListServersRequest list;
    list.set_registered_only(true);
    ASSIGN_OR_RETURN(const auto disks, Ask<api::ListServersResponse>(list));
    for (const auto& disk : disks.servers()) {
      const v1::RegisteredServer& one = disk.registered();
      if (one.label().empty()) continue;
      const auto is_namesake = [&](const auto& other) {
        return other.registered().name() == one.name();
      };
      const bool is_unique = std::ranges::count_if(disks.servers(), is_namesake) == 1;
      file_["disks"].push_back(
          {{"name", is_unique ? one.name() : one.server_id()}, {"label", one.label()}});
    }
    ASSIGN_OR_RETURN(const auto classes, Ask<api::ClassReport>(api::ListClassesRequest()));
    for (const auto& one : classes.classes()) {
      api::ClassDefinition definition = one.definition();
      if (definition.name() == "STANDARD" || definition.expendable()) {
        definition.clear_survive();
        definition.clear_erasure();
      }
      file_["classes"].push_back(admin::ToJson(definition));
    }
    return absl::OkStatus();
  }

  absl::Status AddIntegrations() {
    api::ListIntegrationsRequest list;
    list.set_skip_health(true);
    ASSIGN_OR_RETURN(const auto listed, Ask<api::ListIntegrationsResponse>(list));
    for (const api::Integration& one : listed.integrations()) {
      if (!one.from_variables().empty()) {
        LeaveOut("the variables of", one.entry());
        continue;
      }
      Json entry = {{"name", one.entry()}};
      for (const auto& value : one.values()) entry[value.key()] = value.value();
      for (const std::string& key : one.secrets_set()) {
        entry.erase(key);
        entry[key + "_env"] = VariableFor(absl::StrCat(one.entry(), "_", key));
      }
      file_["integrations"].push_back(std::move(entry));
    }
    const auto keys = Ask<api::ListKmsKeysResponse>(api::ListKmsKeysRequest());
    if (!absl::IsFailedPrecondition(keys.status()) && !absl::IsUnimplemented(keys.status()))
      RETURN_IF_ERROR(keys.status());
    if (!keys.ok()) return absl::OkStatus();  // there is no master key
    for (const auto& key : keys->keys()) {
      if (key.name() != key.master_key()) file_["kms_keys"].push_back(key.name());
    }
    return absl::OkStatus();
  }

  absl::Status AddSections() {
    for (const Section& section : Sections()) {
      ASSIGN_OR_RETURN(const Json entries, section.Read({api_, admin_}));
      for (const Json& stored : entries) {
        Json& entry = file_[section.name].emplace_back();
        for (const auto& [name, value] : stored.items()) {
          if (section.form[name].is_null() && value == true) {
            entry[name + "_env"] =
                VariableFor(absl::StrCat(section.kind, "_", section.NameOf(stored), "_", name));
          } else {
            entry[name] = value;
          }
        }
      }
    }
    ASSIGN_OR_RETURN(const auto providers,
                     Ask<api::ListOpenIdProvidersResponse>(api::ListOpenIdProvidersRequest()));
    for (const api::OpenIdProvider& one : providers.providers()) {
      const std::string entry =
          one.name() == "default" ? "identity_openid" : "identity_openid:" + one.name();
      const auto describes = [&entry](const Json& given) { return given["entry"] == entry; };
      if (one.from_variables() && std::ranges::none_of(file_["config"], describes))
        LeaveOut("the variables or flags of the OpenID provider", one.name());
    }
    return absl::OkStatus();
  }

  absl::Status AddBuckets() {
    ASSIGN_OR_RETURN(auto listed, Ask<api::ListBucketsResponse>(api::ListBucketsRequest()));
    ASSIGN_OR_RETURN(const auto views, Ask<api::ListViewsResponse>(api::ListViewsRequest()));
    for (const api::View& view : views.views()) LeaveOut("the view", view.name());
    ASSIGN_OR_RETURN(const auto taken,
                     Ask<api::ListSnapshotsResponse>(api::ListSnapshotsRequest()));
    for (const api::Snapshot& one : taken.snapshots()) {
      if (!one.has_fork()) LeaveOut("the snapshot", absl::StrCat(one.bucket(), "/", one.name()));
    }
    for (const bool forks : {false, true}) {  // a parent comes first
      for (const api::Bucket& bucket : listed.buckets()) {
        if (bucket.has_fork() != forks ||
            std::ranges::contains(views.views(), bucket.name(), &api::View::name))
          continue;
        RETURN_IF_ERROR(AddBucket(bucket.name()));
      }
    }
    return absl::OkStatus();
  }

  absl::Status AddBucket(const std::string& name) {
    api::GetBucketRequest get;
    get.set_bucket(name);
    ASSIGN_OR_RETURN(const auto bucket, Ask<api::Bucket>(get));
    Json entry = {{"name", name}};
    if (bucket.fork().moment_case() != api::Fork::MOMENT_NOT_SET) {
      LeaveOut("the parent of the fork", name);
    } else if (bucket.has_fork()) {
      entry["fork_of"] = bucket.fork().parent();
    }
    ASSIGN_OR_RETURN(const std::string acl, api_.Read(name, "acl"));
    entry["owner"] = OwnerOfAcl(acl);
    entry["versioning"] = bucket.versioning() == "suspended"
                              ? Json("suspended")
                              : Json(bucket.versioning() == "enabled");
    entry["object_lock"] = bucket.object_lock();
    entry["protection"] = ProtectionOf(name);
    entry["storage_class"] = bucket.has_storage_class() ? bucket.storage_class() : "STANDARD";
    entry["compression"] = bucket.has_compression() ? bucket.compression() : "default";
    entry["quota"] = bucket.quota_bytes() == 0 ? Json("none") : Json(bucket.quota_bytes());
    entry["limits"] = LimitsJson(bucket.limits());
    entry["undo"] = !bucket.has_undo() || bucket.undo().is_default()
                        ? "default"
                        : s3::UndoWindowText(bucket.undo().window_ms());
    for (const auto& [field, subresource] : kDocumentFields) {
      if (absl::string_view(field) == "retention" && !bucket.object_lock()) continue;
      ASSIGN_OR_RETURN(const std::string document, api_.Read(name, subresource));
      entry[field] = nlohmann::json(DescribeDocument(field, document));  // sorts the fields
      if (absl::string_view(field) != "lifecycle" || document.empty()) continue;
      ASSIGN_OR_RETURN(const std::string minimum, api_.ReadMode(name, subresource));
      if (minimum == kVaryingMinimum) entry["transition_minimum"] = minimum;
    }
    ASSIGN_OR_RETURN(const std::string policy, api_.Read(name, "policy"));
    entry["policy"] = PolicyJson(policy);
    if (!policy.empty()) {
      ASSIGN_OR_RETURN(const std::string scope, api_.ReadMode(name, "policy"));
      if (scope == kAnonymousScope) entry["policy_scope"] = scope;
    }
    file_["buckets"].push_back(std::move(entry));
    return absl::OkStatus();
  }

  absl::Status AddIdentities() {
    ASSIGN_OR_RETURN(const auto all, Ask<api::Identities>(api::ExportIdentitiesRequest()));
    for (const auto& one : all.policies())
      file_["policies"].push_back({{"name", one.name()}, {"policy", PolicyJson(one.policy())}});
    for (const auto& one : all.groups()) {
      file_["groups"].push_back({{"name", one.name()},
                                 {"policies", NamesJson(one.policies().names())},
                                 {"disabled", one.disabled()}});
    }
    for (const auto& one : all.users()) {
      Json user = {{"name", one.name()}};
      if (one.has_secret()) user["secret_env"] = VariableFor(one.name());
      if (one.has_ldap()) user["ldap"] = admin::ToJson(one.ldap());
      if (!one.has_ldap()) user["display_name"] = one.display_name();
      user.update({{"disabled", one.disabled()},
                   {"email", one.email()},
                   {"groups", NamesJson(one.groups().names())},
                   {"policies", NamesJson(one.policies().names())},
                   {"create_buckets", one.create_buckets()},
                   {"manage_keys", one.manage_keys()},
                   {"minio_rules", one.minio_rules()},
                   {"limits", LimitsJson(one.limits())},
                   {"policy", PolicyJson(one.policy())}});
      file_["users"].push_back(std::move(user));
    }
    for (const auto& one : all.keys()) {
      const absl::Time expires = absl::FromUnixMillis(static_cast<int64_t>(one.expires_unix_ms()));
      file_["keys"].push_back(
          {{"id", one.id()},
           {"user", one.user()},
           {"secret_env", VariableFor(one.id())},
           {"name", one.name()},
           {"description", one.description()},
           {"disabled", one.disabled()},
           {"expires", one.expires_unix_ms() == 0 ? "never"
                                                  : absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ",
                                                                     expires, absl::UTCTimeZone())},
           {"read_only", one.read_only()},
           {"buckets",
            one.buckets().names().empty() ? Json::array({"*"}) : NamesJson(one.buckets().names())},
           {"policy", PolicyJson(one.policy())}});
    }
    for (const auto& one : all.ldap().mappings()) {
      file_["ldap"].push_back({{one.group() ? "group" : "user", one.dn()},
                               {"policies", NamesJson(one.policies().names())}});
    }
    return absl::OkStatus();
  }

  BucketApi& api_;
  const AdminCall& admin_;
  Json file_;
  std::vector<std::string> left_out_;
  std::set<std::string> variables_;
  api::ProtectionReport protection_;
};

// A text that looks like another type gets quotes, for other readers of YAML.
void EmitYaml(const Json& json, YAML::Emitter& out) {
  if (json.is_structured()) {
    const auto is_short = [](const Json& item) {
      return item.is_primitive() && item.dump().size() < 40;
    };
    if (json.size() <= 4 && std::ranges::all_of(json, is_short)) out << YAML::Flow;
    out << (json.is_object() ? YAML::BeginMap : YAML::BeginSeq);
    for (const auto& item : json.items()) {
      if (json.is_object()) out << item.key();
      EmitYaml(item.value(), out);
    }
    out << (json.is_object() ? YAML::EndMap : YAML::EndSeq);
  } else if (json.is_string()) {
    const auto& text = json.get_ref<const std::string&>();
    const bool is_plain = !text.empty() && absl::ascii_isalpha(text[0]) && !Json::accept(text) &&
                          std::ranges::all_of(text, absl::ascii_isgraph);
    out << (is_plain ? YAML::Auto : YAML::DoubleQuoted) << text;
  } else {
    out << json.dump();
  }
}

}  // namespace

absl::StatusOr<Exported> Export(BucketApi& api, const AdminCall& admin) {
  return Exporter(api, admin).Run();
}

std::string YamlOf(const Exported& exported) {
  std::string text;
  for (const std::string& one : exported.left_out)
    absl::StrAppend(&text, "# Not in this file: ", PrintableText(one), "\n");
  YAML::Emitter out;
  EmitYaml(exported.file, out);
  return absl::StrCat(text, out.c_str(), "\n");
}

}  // namespace ballast::apply
