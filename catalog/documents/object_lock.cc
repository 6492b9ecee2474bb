// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/object_lock.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"

namespace ballast::s3 {
namespace {

constexpr uint64_t kDayMs = uint64_t{24} * 3600 * 1000;
constexpr int64_t kYearsMax = 100;

v1::RetentionMode ParseMode(absl::string_view text) {
  if (text == "GOVERNANCE") return v1::RETENTION_MODE_GOVERNANCE;
  return text == "COMPLIANCE" ? v1::RETENTION_MODE_COMPLIANCE : v1::RETENTION_MODE_UNSPECIFIED;
}

absl::Status ParseDefaultRetention(pugi::xml_node node, v1::BucketRules& rules) {
  RETURN_IF_ERROR(CheckChildren(node, {"Mode", "Days", "Years"}));
  rules.set_default_mode(ParseMode(TextOf(node, "Mode")));
  const bool in_years = !node.child("Years").empty();
  int64_t count = 0;
  if (rules.default_mode() == v1::RETENTION_MODE_UNSPECIFIED ||
      in_years == !node.child("Days").empty() ||
      !absl::SimpleAtoi(TextOf(node, in_years ? "Years" : "Days"), &count)) {
    return MakeError(kMalformedXml,
                     "DefaultRetention needs the Mode GOVERNANCE or COMPLIANCE, and Days or Years");
  }
  if (count < 1 || count > (in_years ? kYearsMax : 365 * kYearsMax)) {
    return MakeError({"InvalidRetentionPeriod", 400},
                     "a default retention lasts 1 day to 100 years");
  }
  // With every leap day that the years can contain, so that the period is never too short.
  rules.set_default_retention_ms((in_years ? 365 * count + (count + 3) / 4 : count) * kDayMs);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> ParseVersioning(pugi::xml_node root) {
  if (root.child("ExcludedPrefixes") || TextOf(root, "ExcludeFolders") == "true") {
    return MakeError(kNotImplemented, "versioning applies to all keys of a bucket");
  }
  RETURN_IF_ERROR(CheckChildren(root, {"Status", "MfaDelete", "MFADelete", "ExcludeFolders"}));
  for (const char* name : {"MfaDelete", "MFADelete"}) {
    const std::string mfa = TextOf(root, name);
    if (mfa == "Enabled")
      return MakeError(kNotImplemented, "MFA delete is not supported; use object lock");
    if (!mfa.empty() && mfa != "Disabled")
      return MakeError(kMalformedXml, "MfaDelete must be Enabled or Disabled");
  }
  std::string status = TextOf(root, "Status");
  if (root.child("Status") && status != kVersioningEnabled && status != kVersioningSuspended) {
    return MakeError(kMalformedXml, "Status must be Enabled or Suspended");
  }
  return status;
}

std::string VersioningAdvice(absl::string_view bucket) {
  return absl::StrCat("run 'ballast bucket versioning ", bucket, " on'");
}

std::string LockEnabledDocument() {
  return SimpleDocument("ObjectLockConfiguration", "ObjectLockEnabled", "Enabled");
}

absl::StatusOr<v1::BucketRules> RulesOf(absl::string_view versioning,
                                        absl::string_view object_lock) {
  v1::BucketRules rules;
  if (versioning == kVersioningEnabled) rules.set_versioning(v1::VERSIONING_ENABLED);
  if (versioning == kVersioningSuspended) rules.set_versioning(v1::VERSIONING_SUSPENDED);
  if (object_lock.empty()) return rules;
  pugi::xml_document document;
  ASSIGN_OR_RETURN(const pugi::xml_node root,
                   ParseRoot(document, object_lock, "ObjectLockConfiguration"));
  RETURN_IF_ERROR(CheckChildren(root, {"ObjectLockEnabled", "Rule/"}));
  if (TextOf(root, "ObjectLockEnabled") != "Enabled") {
    return MakeError(kMalformedXml, "ObjectLockEnabled must be Enabled");
  }
  rules.set_object_lock(true);
  if (const pugi::xml_node rule = root.child("Rule")) {
    RETURN_IF_ERROR(CheckChildren(rule, {"DefaultRetention/"}));
    RETURN_IF_ERROR(ParseDefaultRetention(rule.child("DefaultRetention"), rules));
  }
  return rules;
}

absl::StatusOr<v1::Retention> ParseRetention(absl::string_view mode, absl::string_view until,
                                             uint64_t now_unix_ms, const ErrorCode& malformed) {
  v1::Retention retention;
  if (mode.empty() && until.empty()) return retention;
  retention.set_mode(ParseMode(mode));
  absl::Time date;
  if (retention.mode() == v1::RETENTION_MODE_UNSPECIFIED ||
      !absl::ParseTime(absl::RFC3339_full, until, &date, nullptr) ||
      date >= absl::FromUnixMillis(kUnixMsEnd)) {
    return MakeError(malformed,
                     "a retention needs the mode GOVERNANCE or COMPLIANCE, and a date of "
                     "the form 2030-01-01T00:00:00Z");
  }
  if (absl::ToUnixMillis(date) <= static_cast<int64_t>(now_unix_ms)) {
    return MakeError(kInvalidArgument, "the retain-until date must be in the future");
  }
  retention.set_until_unix_ms(absl::ToUnixMillis(date));
  return retention;
}

absl::string_view ModeText(v1::RetentionMode mode) {
  return mode == v1::RETENTION_MODE_COMPLIANCE ? "COMPLIANCE" : "GOVERNANCE";
}

absl::string_view LegalHoldText(v1::LegalHold hold) {
  return hold == v1::LEGAL_HOLD_ON ? "ON" : "OFF";
}

}  // namespace ballast::s3
