// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/setting_requests.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/documents/interim_policy.h"
#include "catalog/keys/envelope.h"
#include "catalog/keys/key_ring.h"
#include "catalog/policy/grants.h"
#include "catalog/policy/policy.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"
#include "s3/api/objects/encryption.h"
#include "s3/api/parameters.h"

namespace ballast::s3::importer {
namespace {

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

absl::Status WriteSetting(const BucketJob& job, const char* subresource, std::string document,
                          Headers headers) {
  if (job.options.dry_run) return absl::OkStatus();
  StoreRequest request = job.Request().With(document.empty() && headers.empty() ? "DELETE" : "PUT",
                                            {{subresource, ""}});
  request.headers = std::move(headers);
  request.document = std::move(document);
  return job.destination.CallWithRetries(request).status();
}

std::string WithoutBarriers(const std::string& policy) {
  return WithoutStatement(
      WithoutStatement(WithoutStatement(policy, kImportedDenies), kNewBucketBarrier),
      kImportBarrier);
}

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

absl::StatusOr<bool> SourcePolicyBindsUsers(const BucketJob& job) {
  ASSIGN_OR_RETURN(const StoreReply reply,
                   job.source.CallWithRetries(job.Request().With("GET", {{"policy", ""}})));
  return HeaderOf(reply.headers, "server") != "MinIO" &&
         HeaderOf(reply.headers, std::string(param::kPolicyScope.name)) != "anonymous";
}

absl::StatusOr<std::optional<std::string>> ReadSourcePolicy(const BucketJob& job) {
  const absl::StatusOr<std::string> policy = ReadSetting(job, job.source, "policy");
  if (absl::IsUnavailable(policy.status()) || absl::IsCancelled(policy.status()))
    return policy.status();
  if (!policy.ok()) return std::nullopt;
  // A store without policies lists the bucket.
  return absl::StartsWith(*policy, "<") ? std::string() : *policy;
}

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

absl::StatusOr<bool> SourceHidesPolicy(const BucketJob& job) {
  const absl::Status status = ReadSetting(job, job.source, "policy").status();
  if (absl::IsUnavailable(status)) return status;
  if (!absl::IsPermissionDenied(status)) return false;
  const absl::StatusOr<StoreReply> reply =
      job.source.CallWithRetries(job.Request().With("GET", {{"versioning", ""}}));
  return !reply.ok() || HeaderOf(reply->headers, "server") != "MinIO";
}

}  // namespace ballast::s3::importer
