// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/edited_state.h"

#include <nlohmann/json.hpp>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "client/records/envelope.h"
#include "common/security/crypto.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/setting_table.h"
#include "gateway/s3/model/stale_edit.h"

namespace ballast::s3 {
namespace {

constexpr size_t kStateDigestBytes = 16;

std::string StateDigest(const std::string& text) {
  return absl::BytesToHexString(security::Sha256(text).substr(0, kStateDigestBytes));
}

// A later bucket of the same name has other states.
std::string SettingState(const Call& call, const Bucket& bucket) {
  nlohmann::json values = nlohmann::json::array({bucket.created_unix_ms});
  for (const setting::Field& field : setting::RowOf(call.subresource).fields)
    values.push_back(field.Read(bucket));
  return StateDigest(client::RecordText(values));
}

// Likewise for a later object.
std::string SettingState(const Call& call, const v1::ObjectInfo& object) {
  std::string text = absl::StrCat(object.generation(), " ");
  if (call.subresource == "tagging") {
    absl::StrAppend(&text, MetadataOf(object, kTaggingName));
  } else if (call.subresource == "retention") {
    const v1::Retention& retention = object.lock().retention();
    absl::StrAppend(&text, retention.mode(), " ", retention.until_unix_ms());
  } else {
    absl::StrAppend(&text, object.lock().legal_hold());
  }
  return StateDigest(text);
}

template <typename Holder>
absl::Status CheckSettingState(const Call& call, const Holder& holder) {
  return RefuseStaleEdit(!call.arguments.Has(param::kEdited) ||
                             call.arguments.Text(param::kEdited) == SettingState(call, holder),
                         "this setting");
}

}  // namespace

bool HasBucketState(absl::string_view subresource) {
  // The document of replication is a view of targets, whose records change without an edit.
  return !subresource.empty() && subresource != "replication" &&
         absl::c_any_of(setting::Rows(),
                        [&](const setting::Row& row) { return row.subresource == subresource; });
}

void AddState(Call& call, const Bucket& bucket) {
  call.response.AddHeader(kStateHeader, SettingState(call, bucket));
}

void AddState(Call& call, const v1::ObjectInfo& object) {
  call.response.AddHeader(kStateHeader, SettingState(call, object));
}

absl::Status CheckEdited(const Call& call, const Bucket& bucket) {
  return CheckSettingState(call, bucket);
}

absl::Status CheckEdited(const Call& call, const v1::ObjectInfo& object) {
  return CheckSettingState(call, object);
}

}  // namespace ballast::s3
