// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/bucket_settings.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/documents/acl.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/documents/interim_policy.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/setting_plan.h"
#include "catalog/documents/setting_table.h"
#include "catalog/keys/envelope.h"
#include "catalog/policy/grants.h"
#include "catalog/policy/policy.h"
#include "catalog/protocol/xml.h"
#include "client/master/cache_age.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/types/objects/key.h"
#include "replication/transfer/object_acls.h"
#include "replication/transfer/setting_documents.h"
#include "s3/api/objects/encryption.h"
#include "s3/api/parameters.h"

namespace ballast::s3::importer {
namespace {

using setting::Import;

// The statements that close a bucket until it has the source's policy. Being part of the policy, they outlast an
// interruption, and disappear in the same write that sets it.
constexpr char kNewBucketBarrier[] = "BallastImportOfNewBucket";
constexpr char kImportBarrier[] = "BallastImport";
constexpr char kImportedDenies[] = "BallastImportedDeny";

std::string WithoutBarriers(const std::string& policy) {
  return WithoutStatement(
      WithoutStatement(WithoutStatement(policy, kImportedDenies), kNewBucketBarrier),
      kImportBarrier);
}

// Absent if the store refuses to tell.
absl::StatusOr<std::optional<std::string>> ReadShownSetting(const BucketJob& job, Store& store,
                                                            const char* subresource) {
  const absl::StatusOr<std::string> text = ReadSetting(job, store, subresource);
  if (absl::IsUnavailable(text.status()) || absl::IsCancelled(text.status())) return text.status();
  if (!text.ok()) return std::nullopt;
  // A store without policies lists the bucket.
  if (absl::string_view(subresource) == "policy" && absl::StartsWith(*text, "<")) return "";
  return TranslateSetting(subresource, *text).text;
}

// MinIO applies a bucket's policy to anonymous requests only. Its Deny must not lock out applications here.
absl::StatusOr<bool> SourcePolicyBindsUsers(const BucketJob& job) {
  ASSIGN_OR_RETURN(const StoreReply reply,
                   job.source.CallWithRetries(job.Request().With("GET", {{"policy", ""}})));
  return HeaderOf(reply.headers, "server") != "MinIO" &&
         HeaderOf(reply.headers, std::string(param::kPolicyScope.name)) != "anonymous";
}

// For writing `policy`, which stems from the source.
absl::StatusOr<Headers> PolicyHeaders(const BucketJob& job, const std::string& policy) {
  const std::string scope(param::kPolicyScope.name);
  const bool denies = absl::StrContains(policy, "\"Deny\"");
  if (!denies && !absl::StrContains(policy, "\"Condition\"")) return Headers();
  ASSIGN_OR_RETURN(const bool binds_users, SourcePolicyBindsUsers(job));
  if (binds_users) return Headers();
  if (denies) {
    job.report.AddNote(job.bucket, "policy",
                       "as in the source, it applies to anonymous requests only");
  }
  return Headers{{scope, "anonymous"}};
}

// The store's account and that of the import's key, or the bucket's owner if the key may not list buckets.
absl::StatusOr<std::vector<std::string>> ImportersAccounts(const BucketJob& job) {
  absl::StatusOr<StoreReply> reply = job.destination.CallWithRetries({});
  if (!reply.ok())
    reply = job.destination.CallWithRetries(job.Request().With("GET", {{"acl", ""}}));
  RETURN_IF_ERROR(reply.status());
  pugi::xml_document document;
  document.load_string(reply->body.c_str());
  return std::vector<std::string>{iam::kStoreAccount,
                                  TextOf(document.document_element().child("Owner"), "ID")};
}

// Whether the source's key may not read a policy that would apply to users.
absl::StatusOr<bool> SourceHidesPolicy(const BucketJob& job) {
  const absl::Status status = ReadSetting(job, job.source, "policy").status();
  if (absl::IsUnavailable(status)) return status;
  if (!absl::IsPermissionDenied(status)) return false;
  const absl::StatusOr<StoreReply> reply =
      job.source.CallWithRetries(job.Request().With("GET", {{"versioning", ""}}));
  return !reply.ok() || HeaderOf(reply->headers, "server") != "MinIO";
}

// Reports a failure if the destination has no key for the source's default encryption, `wanted`. Clears
// `found`, the destination's, if it only stems from automatic encryption.
absl::Status FitEncryption(const BucketJob& job, std::string& wanted, std::string& found) {
  if (wanted == found) return absl::OkStatus();
  if (job.source.is_on_disks() && found == EncryptionSetting{.uses_kms = true}.Document()) {
    found.clear();
  }
  EncryptionSetting setting = EncryptionSetting::Load(wanted);
  if (setting.uses_kms && !setting.key_id.empty() &&
      !crypto::IsKeyName(crypto::KmsChoice{setting.key_id}.name())) {
    setting.key_id.clear();  // as for its objects
    wanted = setting.Document();
  }
  if (wanted.empty() || wanted == found || job.options.dry_run) return absl::OkStatus();
  const StoreRequest probe = job.Request("encryption-probe");
  const Headers mode = {
      {std::string(param::kSse.name), setting.uses_kms ? kSseKmsAlgorithm : kSseS3Algorithm},
      {std::string(param::kSseKmsKey.name), setting.key_id}};
  Headers headers;
  absl::Status usable = job.kms->AddEncryption(job.destination, probe, mode, headers);
  if (usable.ok() && !setting.uses_kms) {
    usable = TryEncryptedUpload(job.destination, probe, headers).status();
    if (!absl::IsUnimplemented(usable)) return absl::OkStatus();  // setting it will show
  }
  // Without the default, the bucket would take plaintext after the switch.
  if (IsMissingKmsKey(usable) || absl::IsUnimplemented(usable)) {
    job.report.AddFailure(job.bucket, "", "",
                          absl::StrCat("its default encryption: ", usable.message()));
  }
  return usable;
}

// A bucket's setting that an import has set follows the source in later runs, until somebody changes it
// at the destination (catalog/FORMATS.md). Documents are translated ones.

// Beside the digest of what an import has set, each setting has one of what the source had at the last run.
constexpr char kSeenPrefix[] = "source's ";
constexpr char kImportedField[] = "exists";
constexpr size_t kSettingDigestBytes = 12;

std::string DigestOfSetting(const std::string& document) {
  if (document.empty()) return "";
  return absl::BytesToHexString(security::HmacSha256("origin", setting::CanonicalForm(document))
                                    .substr(0, kSettingDigestBytes));
}

// Whether an import has left the setting `field` as `document`, which is empty for none. False before the first import.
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

// That is durable after the next SaveOrigins.
void NoteImportedSetting(const BucketJob& job, const char* subresource,
                         const std::string& document) {
  if (job.origins->store != nullptr) SetDigestOf(job, subresource, document);
}

absl::Status SaveOrigins(const BucketJob& job) {
  return job.origins->store == nullptr ? absl::OkStatus()
                                       : job.origins->store(job.origins->digests);
}

std::set<std::string> AllowsOf(const std::string& policy) {
  nlohmann::json json = nlohmann::json::parse(policy, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return {};
  const nlohmann::json given = json["Statement"];
  std::set<std::string> allows;
  for (nlohmann::json statement : given.is_array() ? given : nlohmann::json::array({given})) {
    if (!statement.is_object() || statement["Effect"] != "Allow") continue;
    statement.erase("Sid");
    allows.insert(setting::CanonicalForm(statement.dump()));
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

  bool differs() const { return source.has_value() && !setting::IsEquivalent(*source, own); }
};

// Before any object is copied, takes out of force what the source has revoked: the Allows of a policy, lifecycle
// rules, grants and the owner. The source's new settings follow the objects. Sets job.replaces_policy.
//   FAILED_PRECONDITION   a setting of the destination's own would open or delete the source's objects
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
  absl::StatusOr<SettingPair> Read(const char* subresource) {
    SettingPair pair;
    ASSIGN_OR_RETURN(const auto stored, ReadShownSetting(job_, job_.destination, subresource));
    pair.stored = stored.value_or("");
    if (!stored.has_value() || (pair.stored.empty() && job_.origins->store == nullptr)) return pair;
    ASSIGN_OR_RETURN(pair.source, ReadShownSetting(job_, job_.source, subresource));
    const bool is_policy = absl::string_view(subresource) == "policy";
    pair.own = is_policy ? WithoutBarriers(pair.stored) : pair.stored;
    pair.is_imported = HasDigestOf(job_, subresource, pair.own);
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

// Whether the destination's block is as an interrupted CopyPolicyOlderThanBlock leaves it.
bool IsLiftedBlock(const BucketJob& job, const setting::Row& row) {
  if (row.text() != &Bucket::public_access_block) return false;
  const std::string found = ReadSetting(job, job.destination, row.subresource).value_or("");
  if (found.empty()) return false;
  const std::string wanted = ReadSetting(job, job.source, row.subresource).value_or("");
  if (RootText(wanted, "BlockPublicPolicy") != "true") return false;
  auto lifted = LoadPublicAccessBlock(wanted);
  lifted.block_policy = false;
  const std::string policy = ReadSetting(job, job.source, "policy").value_or("");
  return PublicAccessBlockDocument(lifted) ==
             PublicAccessBlockDocument(LoadPublicAccessBlock(found)) &&
         !policy.empty() && iam::LoadPolicy(policy, job.bucket)->is_public;
}

// `restrictions` is the outcome of the rows of Import::kRestriction.
absl::Status TryCopySetting(const BucketJob& job, const setting::Row& row,
                            absl::string_view objection, const absl::Status& restrictions = {}) {
  const bool is_risky = row.import.how == Import::kIfComplete;
  const bool is_policy = row.text() == &Bucket::policy;
  ASSIGN_OR_RETURN(const std::string original, ReadSetting(job, job.source, row.subresource));
  Translation wanted = TranslateSetting(row.subresource, original);
  for (const std::string& reason : wanted.dropped)
    job.report.AddNote(job.bucket, row.import_name, reason);
  ASSIGN_OR_RETURN(const std::string stored, ReadSetting(job, job.destination, row.subresource));
  std::string found = TranslateSetting(row.subresource, stored).text;
  if (row.text() == &Bucket::encryption) RETURN_IF_ERROR(FitEncryption(job, wanted.text, found));
  const bool has_barriers = is_policy && found != WithoutBarriers(found);
  if (has_barriers) found = WithoutBarriers(found);
  if (setting::IsEquivalent(wanted.text, found)) {
    if (has_barriers) RETURN_IF_ERROR(WriteSetting(job, row.subresource, found));
    NoteImportedSetting(job, row.subresource, found);
    return absl::OkStatus();
  }
  const bool follows = HasDigestOf(job, row.subresource, found);
  const bool protects =
      row.import.how != Import::kAfterObjects || row.text() == &Bucket::object_lock;
  if (wanted.text.empty() && !(follows && (is_risky || !protects))) {
    return is_risky ? absl::FailedPreconditionError(
                          "the source has none; the destination's stays, and applies to "
                          "imported objects")
                    : absl::OkStatus();
  }
  const absl::string_view callers_objection = objection;
  if (!is_risky || wanted.text.empty()) objection = "";
  if (is_policy && !wanted.text.empty() && !restrictions.ok() &&
      iam::LoadPolicy(wanted.text, job.bucket)->is_public) {
    if (absl::IsUnavailable(restrictions)) return restrictions;
    objection = "it is public, and a setting that may restrict it was not copied";
  }
  if (!found.empty() && !follows && !IsLiftedBlock(job, row))
    objection = "the destination has a different one";
  if (is_risky && found.empty() && !follows && !job.origins->digests.empty())
    objection = "it was removed here";
  if (!objection.empty() && !job.options.force_settings) {
    return WithErrorCode(absl::FailedPreconditionError(
                             absl::StrCat(objection, "; --force-settings copies it anyway")),
                         objection == callers_objection ? kWithheldCode : "");
  }
  Headers headers;
  if (is_policy) {
    ASSIGN_OR_RETURN(headers, PolicyHeaders(job, wanted.text));
  }
  RETURN_IF_ERROR(WriteSetting(job, row.subresource, wanted.text, std::move(headers)));
  NoteImportedSetting(job, row.subresource, wanted.text);
  ++job.report.counts.settings;
  return absl::OkStatus();
}

// BlockPublicPolicy refuses only new policies, so a source can have it beside a public one. The other
// settings of the block stay in force. Requires: this run has copied the block.
absl::Status CopyPolicyOlderThanBlock(const BucketJob& job, const setting::Row& row,
                                      absl::string_view objection) {
  ASSIGN_OR_RETURN(const std::string block, ReadSetting(job, job.destination, "publicAccessBlock"));
  auto lifted = LoadPublicAccessBlock(block);
  if (!std::exchange(lifted.block_policy, false)) return TryCopySetting(job, row, objection);
  RETURN_IF_ERROR(WriteSetting(job, "publicAccessBlock", PublicAccessBlockDocument(lifted)));
  absl::Status copied = TryCopySetting(job, row, objection);
  RETURN_IF_ERROR(WriteSetting(job, "publicAccessBlock", block));
  return copied;
}

void NoteSettingError(const BucketJob& job, const char* name, const absl::Status& status) {
  if (status.ok() || job.cancel.cancelled()) return;
  job.report.AddNote(job.bucket, name, std::string(status.message()), ErrorCodeOf(status));
  // A refusal is final, but after an outage the import is simply unfinished.
  if (absl::IsUnavailable(status)) job.report.AddFailure(job.bucket, "", "", status.message());
}

// Without these settings, objects that are written after the switch are less protected than in the source.
void NoteErrorOfRow(const BucketJob& job, const setting::Row& row, const absl::Status& status) {
  const bool protects = row.import.how == Import::kRestriction ||
                        row.text() == &Bucket::object_lock || row.text() == &Bucket::encryption;
  if (protects && absl::IsPermissionDenied(status) &&
      ReadSetting(job, job.source, row.subresource).ok()) {
    job.report.AddFailure(job.bucket, "", "", absl::StrCat(row.import_name, ": ", status.message()),
                          Report::Failure::kFinal);
  }
  NoteSettingError(job, row.import_name, status);
}

Versioning VersioningOf(absl::string_view document) {
  const std::string status = RootText(document, "Status");
  if (status == "Enabled") return Versioning::kEnabled;
  return status == "Suspended" ? Versioning::kSuspended : Versioning::kOff;
}

absl::Status ReadSourceState(BucketJob& job) {
  ASSIGN_OR_RETURN(const std::string versioning, ReadSetting(job, job.source, "versioning"));
  job.source_versioning = VersioningOf(versioning);
  if (job.source_versioning == Versioning::kOff) return absl::OkStatus();
  if (absl::StrContains(versioning, "<ExcludedPrefixes>") ||
      RootText(versioning, "ExcludeFolders") == "true") {
    job.report.AddNote(job.bucket, "exclusions from versioning", "Ballast versions all keys");
  }
  if (RootText(versioning, "MfaDelete") == "Enabled") {
    job.report.AddNote(job.bucket, "MFA delete", "Ballast does not have this feature");
  }
  ASSIGN_OR_RETURN(const std::string lock, ReadSetting(job, job.source, "object-lock"));
  job.source_locks = RootText(lock, "ObjectLockEnabled") == "Enabled";
  return absl::OkStatus();
}

absl::Status ReadDestinationState(BucketJob& job) {
  job.destination_exists = true;
  const absl::StatusOr<std::string> versioning = ReadSetting(job, job.destination, "versioning");
  if (absl::IsNotFound(versioning.status())) {
    job.destination_exists = false;
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(versioning.status());
  job.versioning.now = VersioningOf(*versioning);
  ASSIGN_OR_RETURN(const std::string lock, ReadSetting(job, job.destination, "object-lock"));
  job.destination_locks = !lock.empty();
  job.destination_retains = !TranslateSetting("object-lock", lock).text.empty();
  return absl::OkStatus();
}

// Whether other settings of the source bucket may keep its ACLs from publishing anything.
bool SourceIgnoresAcls(const BucketJob& job) {
  const absl::StatusOr<std::string> block = ReadSetting(job, job.source, "publicAccessBlock");
  const absl::StatusOr<std::string> ownership = ReadSetting(job, job.source, "ownershipControls");
  return !block.ok() || RootText(*block, "IgnorePublicAcls") == "true" ||
         absl::StrContains(ownership.value_or(""), "BucketOwnerEnforced");
}

// The source's ACL, if CopyOwnerAndGrants applies to it.
std::optional<StoreReply> ReadAclOfUsers(const BucketJob& job) {
  if (job.acls.users.empty()) return std::nullopt;
  auto acl = job.source.CallWithRetries(job.Request().With("GET", {{"acl", ""}}));
  if (!acl.ok() || !NamesKnownUsers(job, *acl)) return std::nullopt;
  return *std::move(acl);
}

// The bucket's canned ACL in the source; absent if it cannot be read.
std::optional<std::string> ReadSourceAcl(const BucketJob& job) {
  const absl::StatusOr<std::string> document = ReadSetting(job, job.source, "acl");
  NoteSettingError(job, "ACL", document.status());
  if (!document.ok()) return std::nullopt;
  Translation acl = TranslateAcl(*document);
  // ReconcileBucketAcl lists what an existing bucket lacks.
  if (!acl.dropped.empty() && (job.destination_exists || ReadAclOfUsers(job))) acl.dropped.clear();
  for (const std::string& reason : acl.dropped) job.report.AddNote(job.bucket, "ACL", reason);
  return std::move(acl.text);
}

// A public ACL is set only with the new bucket: later it could publish objects that are there already.
absl::Status CreateDestination(BucketJob& job, const std::string& acl) {
  if (!job.options.dry_run) {
    StoreRequest create = job.Request().With("PUT");
    if (job.source.is_minio()) create.headers["x-ballast-from-minio"] = "true";
    if (acl != "private") create.headers["x-amz-acl"] = acl;
    const absl::Status status = job.destination.CallWithRetries(create).status();
    if (acl != "private" && (absl::IsUnimplemented(status) || absl::IsPermissionDenied(status))) {
      NoteSettingError(job, "ACL", status);
      return CreateDestination(job, "private");
    }
    if (ErrorCodeOf(status) != "BucketAlreadyOwnedByYou") RETURN_IF_ERROR(status);
    job.destination_exists = true;
  }
  if (acl != "private") ++job.report.counts.settings;
  return absl::OkStatus();
}

// Public ACLs also admit signed requests, so a bucket that is not in use yet is closed to other accounts too.
absl::Status WriteBarrier(const BucketJob& job, const std::string& policy, const char* sid,
                          bool is_unused) {
  bool is_closed = false;
  if (is_unused) {
    ASSIGN_OR_RETURN(const auto accounts, ImportersAccounts(job));
    RETURN_IF_ERROR(WriteSetting(job, "policy", WithBarrier(policy, job.bucket, sid, accounts)));
    // The import's own key may be that of another account.
    is_closed = !absl::IsPermissionDenied(ReadSetting(job, job.destination, "acl").status());
  }
  if (!is_closed)
    RETURN_IF_ERROR(WriteSetting(job, "policy", WithBarrier(policy, job.bucket, sid)));
  client::CacheAge::AwaitExpiry();
  return absl::OkStatus();
}

absl::Status SetFirstAcl(const BucketJob& job, const std::string& acl) {
  if (const auto of_users = ReadAclOfUsers(job); of_users.has_value() && !job.options.dry_run)
    return CopyOwnerAndGrants(job, *of_users);
  if (acl == "private") return absl::OkStatus();
  absl::Status status = WriteSetting(job, "acl", "", {{"x-amz-acl", acl}});
  if (status.ok()) ++job.report.counts.settings;
  if (!absl::IsPermissionDenied(status)) return status;
  NoteSettingError(job, "ACL", status);
  return absl::OkStatus();
}

absl::Status PrepareNewBucket(BucketJob& job, const std::string& acl) {
  const bool names_users = ReadAclOfUsers(job).has_value();
  if (!(job.copies_acls || names_users) || job.options.dry_run) return CreateDestination(job, acl);
  ASSIGN_OR_RETURN(const auto policy, ReadShownSetting(job, job.source, "policy"));
  const bool may_deny = !policy.has_value() || MayDeny(*policy);
  if (!may_deny && !names_users) return CreateDestination(job, acl);
  RETURN_IF_ERROR(CreateDestination(job, "private"));
  if (may_deny) RETURN_IF_ERROR(WriteBarrier(job, "", kNewBucketBarrier, /*is_unused=*/true));
  return SetFirstAcl(job, acl);
}

// Closes it if public ACLs, or a policy that is going to be replaced, could publish what the source does not.
absl::Status CloseExistingBucket(const BucketJob& job, const std::string& own, bool has_acls) {
  ASSIGN_OR_RETURN(const auto policy, ReadShownSetting(job, job.source, "policy"));
  if (policy.has_value() && setting::IsEquivalent(*policy, own)) return absl::OkStatus();
  const bool is_replaced = job.replaces_policy && !policy.value_or("").empty();
  if (!own.empty() && !is_replaced) return absl::OkStatus();
  const bool exposes = (has_acls && (!policy.has_value() || MayDeny(*policy) || MayDeny(own))) ||
                       (!own.empty() && iam::LoadPolicy(own, job.bucket)->is_public);
  if (!exposes) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool is_empty, IsBucketEmpty(job.destination, job.Request()));
  if (is_empty || is_replaced) {
    absl::Status status = WriteBarrier(job, own, kImportBarrier, is_empty);
    if (own.empty() || ErrorCodeOf(status) != "MalformedPolicy") return status;
    // The policy has no room for a barrier. One that stops all accounts also does the work of its Denies.
    RETURN_IF_ERROR(WriteBarrier(job, "", kImportBarrier, /*is_unused=*/true));
    NoteImportedSetting(job, "policy", "");
    return SaveOrigins(job);
  }
  // The policy may never be copied to a bucket that is in use, which would then stay closed.
  return job.options.force_settings
             ? absl::OkStatus()
             : absl::FailedPreconditionError(
                   "ACLs could publish objects that the source's policy denies; give the "
                   "destination a policy, or pass --force-settings");
}

absl::Status PrepareExistingBucket(const BucketJob& job, const std::optional<std::string>& acl) {
  const absl::StatusOr<std::string> found = ReadSetting(job, job.destination, "acl");
  if (acl.has_value() || absl::IsUnavailable(found.status())) RETURN_IF_ERROR(found.status());
  const std::string kept = TranslateAcl(found.value_or("")).text;
  const bool has_acls = job.copies_acls || kept != "private";
  const absl::StatusOr<std::string> own = ReadSetting(job, job.destination, "policy");
  if (!own.ok()) {
    if (has_acls || absl::IsUnavailable(own.status())) return own.status();
  } else if (WithoutBarriers(*own) == *own) {
    if (has_acls || job.replaces_policy) RETURN_IF_ERROR(CloseExistingBucket(job, *own, has_acls));
  } else if (WithoutStatement(*own, kNewBucketBarrier) != *own && kept == "private") {
    // PrepareNewBucket may have been interrupted.
    ASSIGN_OR_RETURN(const bool is_empty, IsBucketEmpty(job.destination, job.Request()));
    if (is_empty) return SetFirstAcl(job, acl.value_or(kept));
  }
  if (kept == "private" && acl.value_or(kept) != kept) {
    job.report.AddNote(job.bucket, "ACL",
                       absl::StrCat("the source's is ", *acl,
                                    "; an import does not make an existing bucket public"));
  }
  return absl::OkStatus();
}

// A policy that cannot be read may deny anything.
absl::Status CloseIfPolicyIsHidden(const BucketJob& job) {
  const bool knows_users = job.acls.assign != nullptr;
  if (knows_users && job.acls.users.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool is_hidden, SourceHidesPolicy(job));
  if (!is_hidden) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::string stored, ReadSetting(job, job.destination, "policy"));
  if (!stored.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool is_empty, IsBucketEmpty(job.destination, job.Request()));
  if (is_empty) return WriteBarrier(job, "", kImportBarrier, /*is_unused=*/true);
  if (job.options.force_settings) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "users could read objects that the source's policy denies; give the source's key "
      "s3:GetBucketPolicy, give the destination a policy, or pass --force-settings");
}

// Users with a policy of their own need no ACL, so the source's Denies precede the objects.
absl::Status CopyDenies(const BucketJob& job) {
  if (job.options.dry_run || job.source.is_on_disks()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto policy, ReadShownSetting(job, job.source, "policy"));
  if (!policy.has_value()) return CloseIfPolicyIsHidden(job);
  if (!MayDeny(*policy)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool binds_users, SourcePolicyBindsUsers(job));
  if (!binds_users) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::string stored, ReadSetting(job, job.destination, "policy"));
  const std::string own = WithoutBarriers(stored);
  if (!own.empty() && (!job.replaces_policy || setting::IsEquivalent(*policy, own)))
    return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto accounts, ImportersAccounts(job));
  if (stored == WithBarrier("", job.bucket, kNewBucketBarrier, accounts)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool is_empty, IsBucketEmpty(job.destination, job.Request()));
  if (!is_empty && stored.empty() && !job.replaces_policy) {
    return absl::FailedPreconditionError(
        "users could read objects that the source's policy denies; give the destination a policy, "
        "or pass --force-settings");
  }
  std::string wanted;
  if (iam::ParsePolicy(*policy, job.bucket).ok())
    wanted = WithDenies(stored, *policy, kImportedDenies, accounts);
  if (!iam::ParsePolicy(wanted, job.bucket).ok()) {
    if (!is_empty) return absl::OkStatus();  // it is closed already, or the import is forced
    wanted = WithBarrier(stored, job.bucket, kImportBarrier, accounts);
  }
  if (wanted == stored) return absl::OkStatus();
  RETURN_IF_ERROR(WriteSetting(job, "policy", wanted));
  client::CacheAge::AwaitExpiry();
  return absl::OkStatus();
}

void NoteIfSet(const BucketJob& job, const char* subresource, const char* name,
               absl::string_view advice) {
  const bool of_events = absl::string_view(subresource) == "notification";
  if (of_events && job.options.adopts_configuration) return;
  const absl::StatusOr<std::string> document = ReadSetting(job, job.source, subresource);
  NoteSettingError(job, name, document.status());
  if (document.ok() && !TranslateSetting(subresource, *document).text.empty()) {
    job.report.AddNote(job.bucket, name,
                       absl::StrCat(advice, of_events ? ": " + DescribeEventRules(*document) : ""));
  }
}

// The last is a JSON escape, which could spell any of the others.
constexpr absl::string_view kIdentityKeys[] = {"aws:userid",           "aws:username",
                                               "aws:principalaccount", "aws:principalarn",
                                               "aws:groups",           "\\u00"};

// A promoted source keeps its policy's conditions from favoring some users. A document can only deny them.
std::string WithStrangersDenied(const BucketJob& job, const StoreReply& reply) {
  const std::string names(HeaderOf(reply.headers, "x-amz-ballast-policy-strangers"));
  if (names.empty() || !IsValidUtf8(names)) return reply.body;
  const std::string text = absl::AsciiStrToLower(reply.body);
  const auto is_used = [&text](absl::string_view key) { return absl::StrContains(text, key); };
  if (absl::c_none_of(kIdentityKeys, is_used) || !iam::ParsePolicy(reply.body, job.bucket).ok())
    return reply.body;
  job.report.AddNote(job.bucket, "namesakes",
                     absl::StrCat("the policy gets a Deny for users whose names or groups meant "
                                  "others before the source's promotion: ",
                                  names));
  const std::vector<std::string> users = absl::StrSplit(names, ' ', absl::SkipEmpty());
  return WithBarrierFor(reply.body, job.bucket, "BallastNamesakes", users);
}

}  // namespace

absl::StatusOr<bool> IsBucketEmpty(Store& store, StoreRequest request) {
  request.query = {{"max-keys", "1"}, {"versions", ""}};
  absl::StatusOr<StoreReply> reply = store.CallWithRetries(request);
  if (absl::IsUnimplemented(reply.status())) {
    request.query = {{"list-type", "2"}, {"max-keys", "1"}};
    reply = store.CallWithRetries(request);
  }
  RETURN_IF_ERROR(reply.status());
  return !absl::StrContains(reply->body, "<Key>") &&
         RootText(reply->body, "IsTruncated") == "false";
}

absl::Status PrepareBucket(BucketJob& job) {
  RETURN_IF_ERROR(ReadSourceState(job));
  RETURN_IF_ERROR(ReadDestinationState(job));
  std::optional<std::string> acl = ReadSourceAcl(job);
  // A public bucket may hold private objects, which must stay so.
  job.copies_acls = job.options.object_acls || acl.value_or("private") != "private";
  if (job.copies_acls && SourceIgnoresAcls(job)) {
    job.report.AddNote(
        job.bucket, "ACL",
        "the source's public access block or ownership controls disable it, or cannot be read");
    job.copies_acls = false;
    acl.reset();
  }
  const bool existed = job.destination_exists;
  RETURN_IF_ERROR(Withdrawal(job).Run());
  RETURN_IF_ERROR(existed ? PrepareExistingBucket(job, acl)
                          : PrepareNewBucket(job, acl.value_or("private")));
  if (const absl::Status denies = CopyDenies(job); !absl::IsPermissionDenied(denies)) {
    RETURN_IF_ERROR(denies);
  } else if (!job.options.force_settings) {
    return absl::PermissionDeniedError(
        absl::StrCat("the Denies of the source's policy cannot be set (", denies.message(),
                     "); --force-settings imports without them"));
  }
  if (job.before_objects != nullptr) job.before_objects();
  // An existing bucket may be public. A restriction could refuse the objects' ACLs, but then disables none.
  const bool restricts = existed && !job.copies_acls && !job.options.dry_run;
  for (const setting::Row& row : setting::Rows()) {
    const bool is_restriction =
        restricts && row.import.how == Import::kRestriction && !IsLiftedBlock(job, row);
    if (row.import.how != Import::kBeforeObjects && !is_restriction) continue;
    const uint64_t changes = job.report.counts.settings;
    absl::Status status = TryCopySetting(job, row, "");
    if (absl::IsUnavailable(status)) return status;
    NoteErrorOfRow(job, row, status);
    if (is_restriction && job.report.counts.settings != changes) client::CacheAge::AwaitExpiry();
  }
  return SaveOrigins(job);
}

absl::Status SetVersioning(BucketJob& job, Versioning state) {
  if (job.versioning.now == state) return absl::OkStatus();
  RETURN_IF_ERROR(WriteSetting(job, "versioning",
                               absl::StrCat("<VersioningConfiguration><Status>",
                                            state == Versioning::kEnabled ? "Enabled" : "Suspended",
                                            "</Status></VersioningConfiguration>")));
  job.versioning.now = state;
  return absl::OkStatus();
}

absl::Status EnableObjectLock(BucketJob& job) {
  if (job.destination_locks) return absl::OkStatus();
  RETURN_IF_ERROR(WriteSetting(job, "object-lock", LockEnabledDocument()));
  job.destination_locks = !job.options.dry_run;
  ++job.report.counts.settings;
  return absl::OkStatus();
}

void CopyRemainingSettings(const BucketJob& job, absl::string_view objection) {
  absl::Status restrictions;
  bool copied_block = false;
  for (const setting::Row& row : setting::Rows()) {
    const std::optional<Import> when = row.import.how;
    if (when == Import::kAfterObjects || when == Import::kRestriction ||
        when == Import::kIfComplete) {
      const uint64_t changes = job.report.counts.settings;
      absl::Status status = TryCopySetting(job, row, objection, restrictions);
      if (row.text() == &Bucket::public_access_block) {
        copied_block = job.report.counts.settings != changes;
      } else if (row.text() == &Bucket::policy && absl::IsPermissionDenied(status) &&
                 copied_block && restrictions.ok()) {
        status = CopyPolicyOlderThanBlock(job, row, objection);
      }
      NoteErrorOfRow(job, row, status);
      if (row.text() == &Bucket::policy) {
        const bool has_policy =
            status.ok() || ReadSetting(job, job.source, "policy").value_or("unknown").empty();
        NoteSettingError(job, "ACL", ReconcileBucketAcl(job, has_policy));
      }
      if (when == Import::kRestriction) restrictions.Update(status);
    } else if (!when.has_value() && *row.subresource != '\0') {
      NoteIfSet(job, row.subresource, row.import_name, row.import.reason);
    }
  }
  NoteSettingError(job, "the record of the import", SaveOrigins(job));
  NoteIfSet(job, "logging", "access logging", "Ballast does not have this feature");
  const std::string policy = ReadSetting(job, job.destination, "policy").value_or("");
  if (!job.options.dry_run &&
      WithoutBarriers(policy) != WithoutStatement(policy, kImportedDenies)) {
    job.report.AddNote(job.bucket, "access",
                       "the bucket stays closed until the source's policy is copied, or you set "
                       "one with 'ballast policy set'");
  }
}

absl::Status CloseRemovedBucket(BucketJob& job) {
  job.destination_exists = true;
  const absl::StatusOr<std::string> policy = ReadSetting(job, job.destination, "policy");
  if (!policy.ok()) return absl::IsNotFound(policy.status()) ? absl::OkStatus() : policy.status();
  if (AllowsOf(*policy).empty() || !HasDigestOf(job, "policy", *policy)) return absl::OkStatus();
  const std::string denies = Intersection(*policy, "");
  RETURN_IF_ERROR(WriteSetting(job, "policy", denies));
  job.report.AddNote(job.bucket, "policy",
                     "it loses its Allows, because the source no longer has the bucket");
  NoteImportedSetting(job, "policy", denies);
  return SaveOrigins(job);
}

absl::StatusOr<std::string> ReadSetting(const BucketJob& job, Store& store,
                                        const char* subresource) {
  if (!store.is_source() && !job.destination_exists) return "";
  absl::StatusOr<StoreReply> reply =
      store.CallWithRetries(job.Request().With("GET", {{subresource, ""}}));
  if (reply.ok()) return store.is_source() ? WithStrangersDenied(job, *reply) : reply->body;
  const absl::Status& status = reply.status();
  if (absl::IsUnimplemented(status) ||
      (absl::IsNotFound(status) && ErrorCodeOf(status) != "NoSuchBucket")) {
    return "";
  }
  return status;
}

absl::Status WriteSetting(const BucketJob& job, const char* subresource, std::string document,
                          Headers headers) {
  if (job.options.dry_run) return absl::OkStatus();
  StoreRequest request = job.Request().With(document.empty() && headers.empty() ? "DELETE" : "PUT",
                                            {{subresource, ""}});
  request.headers = std::move(headers);
  request.document = std::move(document);
  return job.destination.CallWithRetries(request).status();
}

}  // namespace ballast::s3::importer
