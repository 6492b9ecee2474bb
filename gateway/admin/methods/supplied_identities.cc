// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/supplied_identities.h"

#include <algorithm>
#include <set>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "gateway/admin/ldap/entries.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/rate_limits.h"
#include "gateway/transfer/setting_documents.h"

namespace ballast::admin {
namespace {

using google::protobuf::FieldDescriptor;

constexpr char kExistenceField[] = "exists";
constexpr char kMemberField[] = "members ";
// They say what an entry is, or an import does not change them.
constexpr absl::string_view kFixedFields[] = {"user", "group", "incarnation", "ldap",
                                              "only_allows"};

std::string ComparableValue(const Message& entry, const FieldDescriptor& field) {
  const auto& values = *entry.GetReflection();
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_BOOL)
    return values.GetBool(entry, &field) ? "true" : "";
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_UINT64) {
    const uint64_t number = values.GetUInt64(entry, &field);
    return number == 0 ? "" : absl::StrCat(number);
  }
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
    // MinIO orders the actions of a policy differently in each export.
    const std::string text = values.GetString(entry, &field);
    return field.name() == "policy" ? s3::importer::CanonicalSetting(text) : text;
  }
  const Message& inner = values.GetMessage(entry, &field);
  if (field.message_type() == api::RateLimits::descriptor()) {
    const RateLimits limits = MergeLimits(static_cast<const api::RateLimits&>(inner));
    return limits.any() ? LimitsMessage(limits).SerializeAsString() : "";
  }
  if (field.message_type() != api::Identities::Names::descriptor())
    return inner.SerializeAsString();
  const auto& names = static_cast<const api::Identities::Names&>(inner).names();
  return absl::StrJoin(std::set<std::string>(names.begin(), names.end()), "\n");
}

}  // namespace

std::string OriginName(const api::Identities::Policy& policy) { return "policy " + policy.name(); }
std::string OriginName(const api::Identities::Group& group) { return "group " + group.name(); }
std::string OriginName(const api::Identities::User& user) { return "user " + user.name(); }
std::string OriginName(const api::Identities::Key& key) { return "key " + key.id(); }
std::string OriginName(const api::Identities::Mapping& mapping) {
  return "mapping " + MappingName(mapping);
}

s3::FieldDigests DigestFields(const Message& entry) {
  s3::FieldDigests digests = {{kExistenceField, ""}};
  std::vector<const FieldDescriptor*> fields;
  entry.GetReflection()->ListFields(entry, &fields);
  for (const FieldDescriptor* field : fields) {
    // The first field is the name.
    if (field->number() == 1 || absl::c_linear_search(kFixedFields, field->name())) continue;
    if (!field->is_repeated()) {
      digests[std::string(field->name())] = s3::DigestOfValue(ComparableValue(entry, *field));
      continue;
    }
    for (const std::string& member : static_cast<const api::Identities::Group&>(entry).members())
      digests[kMemberField + member] = "true";
  }
  return digests;
}

s3::Supplied DigestIdentities(const api::Identities& identities) {
  s3::Supplied supplied;
  const auto add = [&supplied](const auto& entries) {
    for (const auto& entry : entries) supplied[OriginName(entry)] = DigestFields(entry);
  };
  add(identities.policies());
  add(identities.groups());
  add(identities.users());
  add(identities.ldap().mappings());
  add(identities.keys());
  return supplied;
}

void OmitFields(
    Message& entry,
    absl::FunctionRef<bool(const std::string& field, const std::string& digest)> omits) {
  for (const auto& [field, digest] : DigestFields(entry)) {
    if (field == kExistenceField || !omits(field, digest)) continue;
    if (absl::string_view member = field; absl::ConsumePrefix(&member, kMemberField)) {
      auto& members = *static_cast<api::Identities::Group&>(entry).mutable_members();
      members.erase(std::remove(members.begin(), members.end(), member), members.end());
    } else {
      entry.GetReflection()->ClearField(&entry, entry.GetDescriptor()->FindFieldByName(field));
    }
  }
}

api::OriginEntry OriginMessage(const std::string& name, const s3::FieldDigests& digests) {
  api::OriginEntry entry;
  entry.set_name(name);
  if (!digests.empty()) entry.set_digests(JsonText(Json(digests)));
  return entry;
}

std::vector<api::RecordOriginRequest> PlanOriginRequests(const std::string& source,
                                                         const s3::Supplied& changes) {
  constexpr size_t kBatchBytesMax = KiB(256);  // JSON needs more
  std::vector<api::RecordOriginRequest> requests;
  size_t bytes = 0;
  for (const auto& [name, digests] : changes) {
    if (requests.empty() || bytes > kBatchBytesMax) {
      requests.emplace_back().set_source(source);
      bytes = 0;
    }
    bytes += (*requests.back().add_entries() = OriginMessage(name, digests)).ByteSizeLong();
  }
  return requests;
}

void SplitPrimaryKeys(api::Identities& identities) {
  for (api::Identities::User& user : *identities.mutable_users()) {
    if (!user.has_secret()) continue;
    api::Identities::Key& key = *identities.add_keys();
    key.set_id(user.name());
    key.set_user(user.name());
    key.set_secret(user.secret());
    user.clear_secret();
  }
}

}  // namespace ballast::admin
