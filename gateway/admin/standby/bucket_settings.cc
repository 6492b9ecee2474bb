// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/standby/bucket_settings.h"

#include <pugixml.hpp>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "client/admin/records.h"
#include "client/admin/users.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "gateway/admin/message_json.h"
#include "gateway/s3/model/acl.h"
#include "gateway/s3/model/bucket_name.h"
#include "gateway/s3/model/cors.h"
#include "gateway/s3/model/lifecycle_rules.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/tags.h"
#include "gateway/s3/model/undo_window.h"
#include "gateway/s3/model/website.h"
#include "gateway/s3/model/xml.h"
#include "gateway/s3/policy/grants.h"
#include "gateway/s3/policy/policy.h"

namespace ballast::admin::standby {
namespace {

constexpr size_t kSettingsBytesMax = KiB(250);  // as JSON; a record has 256 KiB

absl::Status CheckDocument(const std::string& text, absl::string_view root_name,
                           absl::FunctionRef<absl::Status(pugi::xml_node)> check) {
  if (text.empty()) return absl::OkStatus();
  pugi::xml_document document;
  const absl::StatusOr<pugi::xml_node> root = s3::ParseRoot(document, text, root_name);
  const absl::Status status = root.ok() ? check(*root) : root.status();
  return status.ok() ? status
                     : absl::InvalidArgumentError(absl::StrCat(root_name, ": ", status.message()));
}

absl::Status CheckDocuments(const api::BucketSettings& settings) {
  using Node = pugi::xml_node;
  RETURN_IF_ERROR(CheckDocument(settings.tagging(), "Tagging", [](Node root) {
    return s3::ParseTagging(root, s3::kBucketTagsMax).status();
  }));
  RETURN_IF_ERROR(CheckDocument(settings.cors(), "CORSConfiguration", s3::CheckCors));
  RETURN_IF_ERROR(CheckDocument(settings.website(), "WebsiteConfiguration", [&](Node /*root*/) {
    return s3::ParseWebsite(settings.website()).status();
  }));
  RETURN_IF_ERROR(CheckDocument(settings.lifecycle(), "LifecycleConfiguration", [&](Node root) {
    return s3::CheckLifecycle(root, settings.lifecycle());
  }));
  RETURN_IF_ERROR(CheckDocument(settings.encryption(), "ServerSideEncryptionConfiguration",
                                [](Node root) { return s3::CheckChildren(root, {"*Rule/"}); }));
  RETURN_IF_ERROR(
      CheckDocument(settings.object_lock(), "ObjectLockConfiguration", [&](Node /*root*/) {
        return s3::RulesOf(s3::kVersioningEnabled, settings.object_lock()).status();
      }));
  return CheckDocument(settings.public_access_block(), "PublicAccessBlockConfiguration",
                       [](Node root) { return s3::ParsePublicAccessBlock(root).status(); });
}

// Notes `name` once for several fields in a row.
template <typename Value>
void Assign(const char* name, const Value& wanted, Value& field,
            std::vector<std::string>& changed) {
  if (field == wanted) return;
  field = wanted;
  if (changed.empty() || changed.back() != name) changed.emplace_back(name);
}

}  // namespace

api::BucketSettings SettingsOf(const s3::Bucket& bucket) {
  api::BucketSettings settings;
  settings.set_name(bucket.name);
  settings.set_tagging(bucket.tagging);
  settings.set_cors(bucket.cors);
  settings.set_website(bucket.website);
  settings.set_lifecycle(bucket.lifecycle);
  settings.set_transition_minimum(bucket.transition_minimum);
  settings.set_encryption(bucket.encryption);
  settings.set_object_lock(bucket.object_lock);
  settings.set_quota_bytes(bucket.quota_bytes);
  settings.set_owner(bucket.owner);
  settings.set_acl(bucket.acl);
  settings.set_public_read(bucket.public_read);
  settings.set_policy(bucket.policy);
  settings.set_policy_for_anonymous(bucket.policy_for_anonymous);
  settings.set_ownership(bucket.ownership);
  settings.set_public_access_block(bucket.public_access_block);
  settings.set_undo(bucket.undo);
  return settings;
}

absl::Status CheckSettings(const api::BucketSettings& settings) {
  RETURN_IF_ERROR(s3::CheckBucketName(settings.name()));
  if (JsonText(ToJson(settings)).size() > kSettingsBytesMax) {
    return absl::InvalidArgumentError("its settings are larger than 250 KiB");
  }
  RETURN_IF_ERROR(CheckDocuments(settings));
  s3::Bucket bucket;
  bucket.name = settings.name();
  bucket.undo = settings.undo();
  RETURN_IF_ERROR(s3::UndoWindowOf(bucket).status());
  if (!settings.policy().empty()) {
    RETURN_IF_ERROR(s3::iam::ParsePolicy(settings.policy(), settings.name()).status());
  }
  const bool is_valid =
      (settings.owner().empty() || client::CanBeUser(settings.owner())) &&
      (settings.acl().empty() || s3::iam::DecodeGrants(settings.acl()).has_value()) &&
      (settings.ownership().empty() ||
       s3::ParseOwnership(settings.ownership()) != s3::iam::Ownership::kUnset) &&
      client::IsOneLine(settings.transition_minimum(), 64);
  return is_valid ? absl::OkStatus()
                  : absl::InvalidArgumentError(
                        "its owner, ACL, ownership or transition minimum is invalid");
}

std::vector<std::string> ApplyHarmless(const api::BucketSettings& settings, s3::Bucket& bucket) {
  std::vector<std::string> changed;
  Assign("tags", settings.tagging(), bucket.tagging, changed);
  Assign("CORS", settings.cors(), bucket.cors, changed);
  Assign("website", settings.website(), bucket.website, changed);
  return changed;
}

std::vector<std::string> ApplyRules(const api::BucketSettings& settings, s3::Bucket& bucket) {
  std::vector<std::string> changed;
  if (!settings.object_lock().empty() && bucket.versioning == s3::kVersioningEnabled) {
    Assign("object lock", settings.object_lock(), bucket.object_lock, changed);
  }
  if (!settings.undo().empty()) Assign("undo window", settings.undo(), bucket.undo, changed);
  return changed;
}

std::vector<std::string> ApplyWithheld(const api::BucketSettings& settings, s3::Bucket& bucket) {
  std::vector<std::string> changed;
  Assign("lifecycle", settings.lifecycle(), bucket.lifecycle, changed);
  Assign("lifecycle", settings.transition_minimum(), bucket.transition_minimum, changed);
  Assign("default encryption", settings.encryption(), bucket.encryption, changed);
  Assign("quota", settings.quota_bytes(), bucket.quota_bytes, changed);
  Assign("owner", settings.owner(), bucket.owner, changed);
  Assign("ACL", settings.acl(), bucket.acl, changed);
  Assign("ACL", settings.public_read(), bucket.public_read, changed);
  Assign("policy", settings.policy(), bucket.policy, changed);
  Assign("policy", settings.policy_for_anonymous(), bucket.policy_for_anonymous, changed);
  Assign("ownership controls", settings.ownership(), bucket.ownership, changed);
  Assign("public access block", settings.public_access_block(), bucket.public_access_block,
         changed);
  return changed;
}

void Withdraw(api::BucketSettings own, s3::Bucket& bucket) {
  if (own.encryption().empty()) own.set_encryption(bucket.encryption);
  if (own.ownership().empty()) own.set_ownership(bucket.ownership);
  if (own.public_access_block().empty()) own.set_public_access_block(bucket.public_access_block);
  ApplyWithheld(own, bucket);
}

}  // namespace ballast::admin::standby
