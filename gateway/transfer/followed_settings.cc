// SPDX-License-Identifier: Apache-2.0
#include "gateway/transfer/followed_settings.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/master/cache_age.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "gateway/s3/model/interim_policy.h"
#include "gateway/transfer/object_acls.h"
#include "gateway/transfer/setting_documents.h"
#include "gateway/transfer/setting_requests.h"

namespace ballast::s3::importer {
namespace {

// Beside the digest of what an import has set, each setting has one of what the source had at the last run.
constexpr char kSeenPrefix[] = "source's ";
constexpr char kImportedField[] = "exists";
constexpr size_t kSettingDigestBytes = 12;

std::string DigestOfSetting(const std::string& document) {
  if (document.empty()) return "";
  return absl::BytesToHexString(
      security::HmacSha256("origin", CanonicalSetting(document)).substr(0, kSettingDigestBytes));
}

// False before the first import.
bool HasDigestOf(const BucketJob& job, const std::string& field, const std::string& document) {
  const auto& digests = job.origins->digests;
  const auto found = digests.find(field);
  return !digests.empty() &&
         (found == digests.end() ? "" : found->second) == DigestOfSetting(document);
}

void SetDigestOf(const BucketJob& job, const std::string& field, const std::string& document) {
  job.origins->digests.erase(field);
  if (!document.empty()) job.origins->digests[field] = DigestOfSetting(document);
}

std::set<std::string> AllowsOf(const std::string& policy) {
  nlohmann::json json = nlohmann::json::parse(policy, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return {};
  const nlohmann::json given = json["Statement"];
  std::set<std::string> allows;
  for (nlohmann::json statement : given.is_array() ? given : nlohmann::json::array({given})) {
    if (!statement.is_object() || statement["Effect"] != "Allow") continue;
    statement.erase("Sid");
    allows.insert(CanonicalSetting(statement.dump()));
  }
  return allows;
}

absl::Status OwnSettingRefusal(absl::string_view what) {
  return absl::FailedPreconditionError(absl::StrCat(
      "the destination's ", what,
      "; nothing is copied into the bucket until you remove that, or pass --force-settings"));
}

// The same setting in both stores.
struct SettingPair {
  std::optional<std::string> source;  // absent: the source does not show it
  std::string stored = "";
  std::string own = "";         // `stored` without barriers
  bool is_imported = false;     // `own` is as an import has left it
  bool source_is_same = false;  // as at the last run

  bool differs() const { return source.has_value() && !IsSameSetting(*source, own); }
};

class Withdrawal {
 public:
  explicit Withdrawal(BucketJob& job) : job_(job) {}

  absl::Status Run() {
    if (!job_.destination_exists) job_.origins->digests.clear();
    ASSIGN_OR_RETURN(const SettingPair policy, Read("policy"));
    ASSIGN_OR_RETURN(const SettingPair lifecycle, Read("lifecycle"));
    ASSIGN_OR_RETURN(const SettingPair acl, Read("acl"));
    if (!job_.options.force_settings) RETURN_IF_ERROR(CheckOwnSettings(policy, lifecycle, acl));
    job_.replaces_policy |= policy.is_imported;
    RETURN_IF_ERROR(WithdrawPolicy(policy));
    RETURN_IF_ERROR(WithdrawLifecycle(lifecycle));
    RETURN_IF_ERROR(WithdrawGrants(acl));
    if (has_changed_ && !job_.options.dry_run) client::CacheAge::AwaitExpiry();
    if (job_.origins->store == nullptr) return absl::OkStatus();
    for (const auto& [name, pair] : {std::pair("policy", &policy), std::pair("acl", &acl),
                                     std::pair("lifecycle", &lifecycle)}) {
      if (pair->source.has_value())
        SetDigestOf(job_, absl::StrCat(kSeenPrefix, name), *pair->source);
    }
    job_.origins->digests[kImportedField] = "";
    return SaveOrigins(job_);
  }

 private:
  // Absent if the store refuses to tell.
  absl::StatusOr<std::optional<std::string>> ReadFrom(Store& store, const char* subresource) {
    const absl::StatusOr<std::string> text = ReadSetting(job_, store, subresource);
    if (absl::IsUnavailable(text.status()) || absl::IsCancelled(text.status()))
      return text.status();
    if (!text.ok()) return std::nullopt;
    // A store without policies lists the bucket.
    if (absl::string_view(subresource) == "policy" && absl::StartsWith(*text, "<")) return "";
    return TranslateSetting(subresource, *text).text;
  }

  absl::StatusOr<SettingPair> Read(const char* subresource) {
    SettingPair pair;
    ASSIGN_OR_RETURN(const auto stored, ReadFrom(job_.destination, subresource));
    pair.stored = stored.value_or("");
    if (!stored.has_value() || (pair.stored.empty() && job_.origins->store == nullptr)) return pair;
    ASSIGN_OR_RETURN(pair.source, ReadFrom(job_.source, subresource));
    const bool is_policy = absl::string_view(subresource) == "policy";
    pair.own = is_policy ? WithoutBarriers(pair.stored) : pair.stored;
    pair.is_imported = IsImportedSetting(job_, subresource, pair.own);
    pair.source_is_same = pair.source.has_value() &&
                          HasDigestOf(job_, absl::StrCat(kSeenPrefix, subresource), *pair.source);
    return pair;
  }

  // What was set here after an import is a decision about the source's objects, until the source changes too.
  absl::Status CheckOwnSettings(const SettingPair& policy, const SettingPair& lifecycle,
                                const SettingPair& acl) const {
    const auto is_disputed = [](const SettingPair& pair) {
      return pair.differs() && !pair.is_imported && !pair.source_is_same;
    };
    const bool is_repeated = !job_.origins->digests.empty();
    if (is_disputed(policy) && !absl::c_includes(AllowsOf(*policy.source), AllowsOf(policy.own)))
      return OwnSettingRefusal("policy allows what the source's does not");
    if (is_disputed(policy) && is_repeated && !policy.own.empty() && MayDeny(*policy.source))
      return OwnSettingRefusal("policy may lack Denies that the source's has got since");
    if (is_disputed(lifecycle) && absl::StrContains(lifecycle.own, "Expiration>"))
      return OwnSettingRefusal("lifecycle rules delete objects, and differ from the source's");
    if (!is_repeated && acl.source.has_value() && TranslateAcl(acl.own).text != "private" &&
        TranslateAcl(*acl.source).text == "private") {
      return OwnSettingRefusal("ACL is public, and the source's is not");
    }
    return absl::OkStatus();
  }

  absl::Status Replace(const char* subresource, const std::string& document, Headers headers = {}) {
    RETURN_IF_ERROR(WriteSetting(job_, subresource, document, std::move(headers)));
    has_changed_ = true;
    return absl::OkStatus();
  }

  // The Denies stay until the source's new policy is in force.
  absl::Status WithdrawPolicy(const SettingPair& policy) {
    if (!policy.differs() || policy.own.empty()) return absl::OkStatus();
    if (!policy.is_imported && !(job_.options.force_settings && policy.source->empty()))
      return absl::OkStatus();
    const bool is_gone = policy.is_imported && policy.source->empty();
    const std::string rest = is_gone ? "" : Intersection(policy.stored, "");
    if (rest == policy.stored) return absl::OkStatus();
    Headers headers;
    if (!policy.source->empty()) {
      ASSIGN_OR_RETURN(headers, PolicyHeaders(job_, rest));
    }
    RETURN_IF_ERROR(Replace("policy", rest, std::move(headers)));
    if (job_.options.dry_run) return absl::OkStatus();  // the policy is counted with the others
    if (policy.source->empty()) ++job_.report.counts.settings;
    if (policy.is_imported || rest.empty()) SetDigestOf(job_, "policy", WithoutBarriers(rest));
    return absl::OkStatus();
  }

  absl::Status WithdrawLifecycle(const SettingPair& lifecycle) {
    if (!lifecycle.differs() || lifecycle.own.empty()) return absl::OkStatus();
    if (!lifecycle.is_imported && !job_.options.force_settings) return absl::OkStatus();
    RETURN_IF_ERROR(Replace("lifecycle", ""));
    if (job_.options.dry_run) return absl::OkStatus();
    if (lifecycle.source->empty()) ++job_.report.counts.settings;
    SetDigestOf(job_, "lifecycle", "");
    return absl::OkStatus();
  }

  absl::Status WithdrawGrants(const SettingPair& acl) {
    const bool follows = job_.origins->digests.contains(kImportedField) && acl.source.has_value() &&
                         !acl.source_is_same;
    if (!job_.destination_exists || !(follows || job_.options.force_settings))
      return absl::OkStatus();
    const absl::StatusOr<bool> revoked = RevokeBucketGrants(job_, /*with_owner=*/follows);
    has_changed_ |= revoked.value_or(false);
    if (revoked.ok() || follows || absl::IsUnavailable(revoked.status())) return revoked.status();
    job_.report.AddNote(job_.bucket, "ACL", std::string(revoked.status().message()));
    return absl::OkStatus();
  }

  BucketJob& job_;
  bool has_changed_ = false;
};

}  // namespace

bool IsImportedSetting(const BucketJob& job, const char* subresource, const std::string& document) {
  return HasDigestOf(job, subresource, document);
}

void NoteImportedSetting(const BucketJob& job, const char* subresource,
                         const std::string& document) {
  if (job.origins->store != nullptr) SetDigestOf(job, subresource, document);
}

absl::Status SaveOrigins(const BucketJob& job) {
  return job.origins->store == nullptr ? absl::OkStatus()
                                       : job.origins->store(job.origins->digests);
}

absl::Status WithdrawRevokedSettings(BucketJob& job) { return Withdrawal(job).Run(); }

absl::Status CloseRemovedBucket(BucketJob& job) {
  job.destination_exists = true;
  const absl::StatusOr<std::string> policy = ReadSetting(job, job.destination, "policy");
  if (!policy.ok()) return absl::IsNotFound(policy.status()) ? absl::OkStatus() : policy.status();
  if (AllowsOf(*policy).empty() || !IsImportedSetting(job, "policy", *policy))
    return absl::OkStatus();
  const std::string denies = Intersection(*policy, "");
  RETURN_IF_ERROR(WriteSetting(job, "policy", denies));
  job.report.AddNote(job.bucket, "policy",
                     "it loses its Allows, because the source no longer has the bucket");
  NoteImportedSetting(job, "policy", denies);
  return SaveOrigins(job);
}

}  // namespace ballast::s3::importer
