// SPDX-License-Identifier: Apache-2.0
#include "catalog/records/unreadable_records.h"

#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/forks.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/identity/named_policies.h"
#include "catalog/identity/session_epoch.h"
#include "catalog/identity/users.h"
#include "catalog/keys/auto_encryption.h"
#include "catalog/keys/key_ring_store.h"
#include "catalog/objects/object_facts.h"
#include "catalog/records/decoded_records.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "catalog/records/storage.h"
#include "client/health/findings.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/cluster/restore_record.h"
#include "common/types/error.h"
#include "common/types/objects/key.h"

namespace ballast::s3 {
namespace {

constexpr size_t kRecordFindingsMax = 20;
// Of each kind. Further records are read only if their attributes are suspicious.
constexpr size_t kRecordsAlwaysReadMax = 1000;
constexpr char kDenyAllPolicyName[] = "ballast-deny-all";

struct LostRecord {
  client::Client& client;
  std::string key;
  std::string name;
  uint64_t generation;
  uint64_t now_unix_ms;
};

absl::StatusOr<std::string> ResetLostBucket(const LostRecord& lost) {
  Bucket bucket;
  bucket.name = lost.name;
  bucket.created_unix_ms = lost.now_unix_ms;
  bucket.policy = DenyAllBucketPolicy(lost.name);
  ASSIGN_OR_RETURN(const auto ring, KeyRingStore(lost.client, "").Describe());
  if (ring.has_value()) bucket.encryption = kAutoEncryptionDefault;
  // The shards still enforce the bucket's rules, but only its versions show them.
  const client::ListOptions list{.prefix = lost.name + "/"};
  ASSIGN_OR_RETURN(const auto page, client::Versions(lost.client).List(list));
  for (const v1::ObjectInfo& version : page.objects) {
    if (version.version_id() != 0 || version.has_lock())
      bucket.versioning = std::string(kVersioningEnabled);
    if (version.has_lock()) bucket.object_lock = LockEnabledDocument();
  }
  RETURN_IF_ERROR(RecoverForks(lost.client, bucket));
  RETURN_IF_ERROR(
      client::Records(lost.client).Store(lost.key, EncodeBucket(bucket), lost.generation).status());
  return "keeps its objects, and has a policy that denies every request. Replace that policy with "
         "a key of the "
         "store's own account, then set its owner and its other settings again";
}

absl::StatusOr<std::string> ResetLostPolicy(const LostRecord& lost) {
  RETURN_IF_ERROR(client::NamedPolicies(lost.client).Put(lost.name, kDenyAllPolicy).status());
  return "denies everything until you store its text again";
}

absl::StatusOr<std::string> ResetLostGroup(const LostRecord& lost) {
  RETURN_IF_ERROR(
      client::NamedPolicies(lost.client).Put(kDenyAllPolicyName, kDenyAllPolicy).status());
  const nlohmann::json group = {{"disabled", false},
                                {"policies", nlohmann::json::array({kDenyAllPolicyName})},
                                {"created_unix_ms", lost.now_unix_ms}};
  RETURN_IF_ERROR(client::Records(lost.client).Write(lost.key, group, lost.generation));
  return absl::StrCat("denies its members everything. Attach its policies again, then detach '",
                      kDenyAllPolicyName, "'");
}

absl::StatusOr<std::string> RemoveLostRecord(const LostRecord& lost) {
  RETURN_IF_ERROR(client::Records(lost.client).RemoveIf(lost.key, lost.generation));
  return "was removed";
}

absl::StatusOr<std::string> ResetLostUser(const LostRecord& lost) {
  client::User user;
  user.name = lost.name;
  user.disabled = true;
  user.creates_buckets = false;
  user.minio_rules = !client::IsUserName(lost.name);
  ASSIGN_OR_RETURN(std::string removed, RemoveLostRecord(lost));
  // Users of OpenID providers cannot be created here; they return with their next login.
  const absl::Status created = client::Users(lost.client).CreateWithoutKeys(user).status();
  if (absl::IsInvalidArgument(created)) return removed;
  RETURN_IF_ERROR(created);
  return "is disabled. Set its policies and groups again before you enable it";
}

// An absent entry would let a promotion open the bucket without its policy.
absl::StatusOr<std::string> ResetLostEntry(const LostRecord& lost) {
  RETURN_IF_ERROR(client::Records(lost.client).Store(lost.key, "{}", lost.generation).status());
  return "is empty, so a promotion grants nothing for it";
}

// The time exceeds every incarnation that the name can have had, so a new user inherits no grants.
absl::StatusOr<std::string> ResetLostRemoval(const LostRecord& lost) {
  const nlohmann::json removal = {{"incarnation", lost.now_unix_ms / 1000},
                                  {"removed_unix_ms", lost.now_unix_ms}};
  RETURN_IF_ERROR(client::Records(lost.client).Write(lost.key, removal, lost.generation));
  return "can be created again";
}

// Without its record, a store that has been emptied would convert MinIO's files again.
absl::StatusOr<std::string> ResetLostStartStep(const LostRecord& lost) {
  if (lost.key == kRestoreRecordKey) {
    RETURN_IF_ERROR(client::EndAllSessions(lost.client));
    return "is replaced, which ends all sessions";
  }
  if (lost.name != "minio_conversion") return RemoveLostRecord(lost);
  RETURN_IF_ERROR(
      client::Records(lost.client).Write(lost.key, {{"state", "unknown"}}, lost.generation));
  return "is not repeated";
}

bool IsJsonObjectRecord(const std::string& text) {
  return nlohmann::json::parse(text, nullptr, false).is_object();
}

struct RecordRepair {
  absl::string_view path;
  bool (*decodes)(const std::string& text);
  absl::StatusOr<std::string> (*reset)(const LostRecord& lost);
};

RecordRepair RepairOf(const client::RecordKind& kind) {
  const RecordRepair repairs[] = {
      {"s3/buckets/", [](const std::string& text) { return DecodeBucket("", text).ok(); },
       ResetLostBucket},
      {"s3/policies/", client::IsPolicyRecord, ResetLostPolicy},
      {"s3/groups/", client::IsGroupRecord, ResetLostGroup},
      {"s3/users/", client::IsUserRecord, ResetLostUser},
      {"s3/standby/entries/", IsJsonObjectRecord, ResetLostEntry},
      {"s3/removed_users/", IsJsonObjectRecord, ResetLostRemoval},
      {"start/", IsJsonObjectRecord, ResetLostStartStep},
      {"access_keys/", client::IsAccessKeyRecord, RemoveLostRecord},
      {"s3/replicate_all", [](const std::string& text) { return ParseStoreRules(text).ok(); },
       RemoveLostRecord},
  };
  for (const RecordRepair& repair : repairs) {
    if (repair.path == kind.path) return repair;
  }
  return {kind.path, IsJsonObjectRecord, RemoveLostRecord};
}

absl::Status CheckRecordText(const client::RecordKind& kind, const std::string& key,
                             const std::string& text) {
  if (kind.body == client::RecordKind::Body::kOther || RepairOf(kind).decodes(text))
    return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat("the record of ", client::RecordSubject(key), " is damaged"));
}

bool IsSuspiciousRecord(const v1::ObjectInfo& object) {
  FeatureLevel level = 0;
  return !object.is_inline() || object.metadata().empty() ||
         (absl::SimpleAtoi(MetadataOf(object, client::kRecordLevelEntry), &level) &&
          level > kFeatureLevelSupported);
}

client::Remedy RecordRemedy(const std::string& key, const absl::Status& problem) {
  if (absl::IsFailedPrecondition(problem)) return {"upgrade this program"};
  const std::string command =
      absl::StrCat("ballast record reset '", absl::StrReplaceAll(key, {{"'", "'\\''"}}), "'");
  return {absl::StrCat(
              absl::IsDataLoss(problem) ? "" : "bring back any absent disk; if there is none, ",
              "give up its settings, which grants nobody access, with"),
          command};
}

}  // namespace

std::string DenyAllBucketPolicy(const std::string& bucket) {
  return absl::StrCat(
      R"({"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:*",)",
      R"("Resource":["arn:aws:s3:::)", bucket, R"(","arn:aws:s3:::)", bucket, R"(/*"]}]})");
}

std::vector<v1::Finding> FindUnreadableRecords(client::Client& client,
                                               client::Cancellation* cancel) {
  std::vector<v1::Finding> findings;
  const auto add = [&findings](absl::string_view text, const client::Remedy& remedy) {
    if (findings.size() == kRecordFindingsMax) return;
    findings.push_back(client::MakeFinding(v1::Finding::CODE_RECORD_UNREADABLE,
                                           v1::Finding::SEVERITY_WARNING, {}, text, remedy));
  };
  std::map<const client::RecordKind*, size_t> counts;
  std::set<std::string> oversized;
  const auto wanted = [&](const v1::ObjectInfo& object) {
    if (object.size_bytes() > kInlineRecordBytesMax) oversized.insert(object.key());
    const client::RecordKind* const kind = client::KindOfRecord(object.key());
    return kind != nullptr && !object.is_folder() &&
           (++counts[kind] <= kRecordsAlwaysReadMax || IsSuspiciousRecord(object));
  };
  const auto check = [](const std::string& key, const client::Records::Record& record) {
    return record.unreadable.ok() ? CheckRecordText(*client::KindOfRecord(key), key, record.text)
                                  : record.unreadable;
  };
  const auto report = [&](const std::string& key, const absl::Status& problem) {
    if (!problem.ok()) {
      add(problem.message(), RecordRemedy(key, problem));
    } else if (oversized.contains(key)) {
      add(absl::StrCat("the record of ", client::RecordSubject(key), " is too large for backups"),
          {"shorten its settings. That of a deleted bucket expires by itself"});
    }
  };
  static auto* const checked = new client::DecodedRecords("");
  absl::Status status = checked->ForEach<absl::Status>(client, check, report, wanted, cancel);
  if (absl::IsPermissionDenied(status)) {
    counts.clear();
    findings.clear();
    const auto is_public = [&wanted](const v1::ObjectInfo& object) {
      return wanted(object) &&
             client::KindOfRecord(object.key())->secrets == client::RecordKind::Secrets::kNone;
    };
    status = checked->ForEach<absl::Status>(client, check, report, is_public, cancel);
  }
  if (!status.ok()) findings.clear();
  return findings;
}

absl::StatusOr<std::string> ResetRecord(client::Client& client, const std::string& key) {
  const client::RecordKind* const kind = client::KindOfRecord(key);
  if (kind == nullptr) {
    return InvalidArgument(
        "this is not the key of a system record; 'ballast status' names the unreadable ones");
  }
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, client.Stat(key));
  const auto record = client::Records(client).Read(key);
  const absl::Status problem =
      record.ok() ? CheckRecordText(*kind, key, record->text) : record.status();
  const std::string subject = client::RecordSubject(key);
  // A kind without a body, such as the key ring, has all that matters in its attributes.
  if (problem.ok() || kind->bytes_max == 0) {
    return absl::FailedPreconditionError(
        absl::StrCat("the record of ", subject, " is readable, and was not changed"));
  }
  if (!client::IsUnreadableRecord(problem) || absl::IsFailedPrecondition(problem)) return problem;
  const LostRecord lost{client, key, key.substr(kind->prefix().size()), object.generation(),
                        static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()))};
  ASSIGN_OR_RETURN(const std::string outcome, RepairOf(*kind).reset(lost));
  return absl::StrCat(subject, " ", outcome);
}

}  // namespace ballast::s3
