// SPDX-License-Identifier: Apache-2.0
#include "admin/standby/bucket_settings.h"

#include <climits>
#include <map>
#include <nlohmann/json.hpp>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "admin/message_json.h"
#include "catalog/buckets/bucket.h"
#include "catalog/documents/interim_policy.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/setting_plan.h"
#include "catalog/documents/setting_table.h"
#include "catalog/identity/users.h"
#include "catalog/policy/grants.h"
#include "catalog/policy/policy.h"
#include "catalog/records/unreadable_records.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"

namespace ballast::admin::standby {
namespace {

using google::protobuf::FieldDescriptor;
using s3::setting::Row;
using s3::setting::Standby;

constexpr size_t kSettingsBytesMax = KiB(1001);  // as JSON; a request has 1 MiB
constexpr char kStandbyBarrier[] = "BallastStandby";

// Null if it travels in `others`.
const FieldDescriptor* WireFieldOf(const s3::setting::Field& field) {
  return api::BucketSettings::descriptor()->FindFieldByName(field.name);
}

// In the order of the message.
std::multimap<int, const Row*> SentRows() {
  std::multimap<int, const Row*> rows;
  for (const Row& row : s3::setting::Rows()) {
    const FieldDescriptor* const wire = WireFieldOf(row.fields.front());
    if (row.standby.how.has_value()) rows.emplace(wire == nullptr ? INT_MAX : wire->number(), &row);
  }
  return rows;
}

nlohmann::json WireValue(const api::BucketSettings& settings, const FieldDescriptor* wire) {
  const auto& reflection = *api::BucketSettings::GetReflection();
  if (wire->type() == FieldDescriptor::TYPE_BOOL) return reflection.GetBool(settings, wire);
  if (wire->type() == FieldDescriptor::TYPE_UINT64) return reflection.GetUInt64(settings, wire);
  return reflection.GetString(settings, wire);
}

// Reads all that it can. False if something is unknown, or has the wrong type.
bool ReadSent(const api::BucketSettings& settings, s3::Bucket& bucket) {
  bucket.name = settings.name();
  nlohmann::json others =
      ParseJson(settings.has_others() ? settings.others() : "{}").value_or(nullptr);
  for (const auto& [number, row] : SentRows()) {
    for (const s3::setting::Field& field : row->fields) {
      if (others.contains(field.name) && field.Write(others[field.name], bucket)) {
        others.erase(field.name);
      } else if (const FieldDescriptor* const wire = WireFieldOf(field); wire != nullptr) {
        field.Write(WireValue(settings, wire), bucket);
      }
    }
  }
  return others.is_object() && others.empty();
}

std::vector<std::string> ApplySelected(const api::BucketSettings& settings, s3::Bucket& bucket,
                                       absl::FunctionRef<bool(Standby when, bool is_set)> selects) {
  s3::Bucket sent;
  ReadSent(settings, sent);
  std::vector<std::string> changed;
  for (const auto& [number, row] : SentRows()) {
    if (row->needs_versioning && bucket.versioning != s3::kVersioningEnabled) continue;
    if (selects(*row->standby.how, !row->IsDefault(sent)) && row->Copy(sent, bucket)) {
      changed.emplace_back(row->name);
    }
  }
  return changed;
}

bool IsReadablePolicy(const std::string& text, const std::string& bucket) {
  const auto policy = s3::iam::LoadPolicy(text, bucket);
  return policy == nullptr || policy->statements.empty() || policy->statements[0].number != 0;
}

void AppendNameList(const std::string& names, std::string& list) {
  if (names != list) absl::StrAppend(&list, list.empty() || names.empty() ? "" : " ", names);
}

// With several sources, these would let one publish or expire the objects of another.
auto SharedSettings(s3::Bucket& bucket) {
  return std::tie(bucket.owner, bucket.acl, bucket.public_read, bucket.ownership,
                  bucket.public_access_block, bucket.lifecycle);
}

}  // namespace

api::BucketSettings SettingsOf(const s3::Bucket& bucket) {
  api::BucketSettings settings;
  const auto& reflection = *api::BucketSettings::GetReflection();
  settings.set_name(bucket.name);
  nlohmann::json others;
  for (const auto& [number, row] : SentRows()) {
    if (row->IsDefault(bucket)) continue;
    for (const s3::setting::Field& field : row->fields) {
      const nlohmann::json value = field.Read(bucket);
      if (const FieldDescriptor* const wire = WireFieldOf(field); wire == nullptr) {
        others[field.name] = value;
      } else if (value.is_boolean()) {
        reflection.SetBool(&settings, wire, value.get<bool>());
      } else if (value.is_number()) {
        reflection.SetUInt64(&settings, wire, value.get<uint64_t>());
      } else {
        reflection.SetString(&settings, wire, value.get<std::string>());
      }
    }
  }
  if (!others.empty()) settings.set_others(others.dump());
  return settings;
}

absl::Status CheckSettings(const api::BucketSettings& settings) {
  RETURN_IF_ERROR(s3::CheckBucketName(settings.name()));
  if (JsonText(ToJson(settings)).size() > kSettingsBytesMax) {
    return absl::InvalidArgumentError("its settings are larger than 1001 KiB");
  }
  s3::Bucket bucket;
  if (!ReadSent(settings, bucket)) {
    return absl::InvalidArgumentError(
        "it has a setting that the destination does not know; upgrade the destination");
  }
  for (const auto& [number, row] : SentRows()) {
    if (const absl::Status status = row->Check(bucket); !status.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat(row->root != nullptr ? row->root : row->name, ": ", status.message()));
    }
  }
  return bucket.owner == settings.owner() &&
                 (bucket.owner.empty() || client::CanBeUser(s3::iam::NameOfAccount(bucket.owner)))
             ? absl::OkStatus()
             : absl::InvalidArgumentError("its owner is invalid");
}

api::BucketSettings WithChange(const api::BucketSettings& settings,
                               absl::FunctionRef<void(s3::Bucket&)> change) {
  s3::Bucket bucket;
  ReadSent(settings, bucket);
  change(bucket);
  return SettingsOf(bucket);
}

api::BucketSettings OnlyDenies(const api::BucketSettings& settings) {
  api::BucketSettings denies;
  denies.set_name(settings.name());
  denies.set_policy_for_anonymous(settings.policy_for_anonymous());
  denies.set_policy(IsReadablePolicy(settings.policy(), settings.name())
                        ? s3::Intersection("", settings.policy())
                        : s3::DenyAllBucketPolicy(settings.name()));
  return denies;
}

bool ApplyDenies(const api::BucketSettings& settings, s3::Bucket& bucket) {
  const std::string denies = OnlyDenies(settings).policy();
  if (denies.empty() || !IsReadablePolicy(bucket.policy, bucket.name)) return false;
  // One scope holds for the whole policy, and a wider one must not widen its Allows.
  const bool widens = bucket.policy_for_anonymous && !settings.policy_for_anonymous();
  std::string policy = s3::WithDenies(widens ? s3::Intersection("", bucket.policy) : bucket.policy,
                                      denies, kStandbyBarrier);
  if (!IsReadablePolicy(policy, bucket.name)) policy = s3::DenyAllBucketPolicy(bucket.name);
  if (widens || bucket.policy.empty())
    bucket.policy_for_anonymous = settings.policy_for_anonymous();
  s3::Bucket sent;
  ReadSent(settings, sent);
  AppendNameList(sent.policy_strangers, bucket.policy_strangers);
  return std::exchange(bucket.policy, policy) != policy || widens;
}

api::BucketSettings OnlyPolicy(const api::BucketSettings& settings) {
  s3::Bucket sent;
  ReadSent(settings, sent);
  return WithChange(OnlyDenies(settings), [&sent](s3::Bucket& bucket) {
    if (IsReadablePolicy(sent.policy, sent.name)) bucket.policy = sent.policy;
    SharedSettings(bucket) = SharedSettings(sent);
    bucket.namesakes = sent.namesakes;
    bucket.policy_strangers = sent.policy_strangers;
  });
}

api::BucketSettings WithOtherPolicy(const api::BucketSettings& settings,
                                    const api::BucketSettings& other) {
  s3::Bucket sent;
  ReadSent(other, sent);
  return WithChange(settings, [&sent](s3::Bucket& bucket) {
    if (SharedSettings(bucket) != SharedSettings(sent)) {
      s3::Bucket closed;
      closed.ownership = "BucketOwnerEnforced";
      SharedSettings(bucket) = SharedSettings(closed);
      sent.policy = s3::Intersection(
          "", sent.policy);  // a public access block may have overridden its Allows
    }
    s3::setting::RestrictPolicy(sent, bucket);
    if (!IsReadablePolicy(bucket.policy, bucket.name))
      bucket.policy = s3::DenyAllBucketPolicy(bucket.name);
    AppendNameList(sent.namesakes, bucket.namesakes);
    AppendNameList(sent.policy_strangers, bucket.policy_strangers);
  });
}

api::BucketSettings ClosedTo(const std::string& bucket, const std::vector<std::string>& users) {
  api::BucketSettings closed;
  closed.set_name(bucket);
  closed.set_policy(s3::WithBarrierFor("", bucket, kStandbyBarrier, users));
  if (!IsReadablePolicy(closed.policy(), bucket))
    closed.set_policy(s3::WithBarrier("", bucket, kStandbyBarrier, {s3::iam::kStoreAccount}));
  return closed;
}

std::vector<std::string> ApplyHarmless(const api::BucketSettings& settings, s3::Bucket& bucket) {
  return ApplySelected(settings, bucket,
                       [](Standby when, bool) { return when == Standby::kAtOnce; });
}

std::vector<std::string> ApplyRules(const api::BucketSettings& settings, s3::Bucket& bucket) {
  return ApplySelected(settings, bucket, [](Standby when, bool is_set) {
    return (when == Standby::kShardRule || when == Standby::kShardRuleAtOnce) && is_set;
  });
}

std::vector<std::string> ApplyHarmlessRules(const api::BucketSettings& settings,
                                            s3::Bucket& bucket) {
  return ApplySelected(settings, bucket, [](Standby when, bool is_set) {
    return when == Standby::kShardRuleAtOnce && is_set;
  });
}

std::vector<std::string> ApplyWithheld(const api::BucketSettings& settings, s3::Bucket& bucket) {
  return ApplySelected(settings, bucket, [](Standby when, bool) {
    return when == Standby::kAtPromotion || when == Standby::kProtection;
  });
}

void Withdraw(api::BucketSettings own, s3::Bucket& bucket) {
  // Objects keep their public ACLs, which a Deny may have been overriding.
  if (own.policy() != bucket.policy && s3::MayDeny(bucket.policy)) {
    const std::string closed = s3::WithBarrier(own.policy(), bucket.name, kStandbyBarrier);
    own.set_policy(closed.size() <= s3::iam::kPolicyBytesMax ? closed : bucket.policy);
  }
  ApplySelected(own, bucket, [](Standby when, bool is_set) {
    return when == Standby::kAtPromotion || (when == Standby::kProtection && is_set);
  });
}

}  // namespace ballast::admin::standby
