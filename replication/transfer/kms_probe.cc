// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/kms_probe.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/keys/envelope.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "replication/transfer/remote_store.h"

namespace ballast::s3::importer {
namespace {

constexpr char kSseModeHeader[] = "x-amz-server-side-encryption";
constexpr char kSseKeyIdHeader[] = "x-amz-server-side-encryption-aws-kms-key-id";
constexpr char kSseContextHeader[] = "x-amz-server-side-encryption-context";
constexpr char kMissingKmsKeyCode[] = "MissingKmsKey";
constexpr size_t kKnownKmsKeysMax = 10'000;

absl::StatusOr<bool> TryKmsUpload(Store& store, const StoreRequest& object,
                                  const std::string& key_id) {
  Headers requested = {{kSseModeHeader, std::string(kSseKmsAlgorithm)}};
  if (!key_id.empty()) requested[kSseKeyIdHeader] = key_id;
  const absl::StatusOr<Headers> reply = TryEncryptedUpload(store, object, requested);
  if (reply.ok()) return HeaderOf(*reply, kSseModeHeader) == kSseKmsAlgorithm;
  // Any other failure may pass, and must not decide how all later objects are encrypted.
  const std::string code = ErrorCodeOf(reply.status());
  if (absl::IsUnavailable(reply.status()) && !absl::StrContains(code, "NotFound"))
    return reply.status();
  // Amazon denies the use of a key in this way, but a policy may also deny just this object.
  const bool denies_key = code == "AccessDenied" && Mentions(reply.status(), RefusalTopic::kKmsKey);
  if (absl::IsUnimplemented(reply.status()) || absl::StartsWithIgnoreCase(code, "kms") ||
      code == "InvalidArgument" || code == "InvalidRequest" || denies_key) {
    return false;
  }
  return reply.status();
}

}  // namespace

absl::StatusOr<Headers> TryEncryptedUpload(Store& store, const StoreRequest& object,
                                           const Headers& requested) {
  StoreRequest create = object.With("POST", {{"uploads", ""}});
  create.headers.insert(requested.begin(), requested.end());
  absl::StatusOr<StoreReply> reply = store.CallWithRetries(create);
  RETURN_IF_ERROR(reply.status());
  const std::string id = RootText(reply->body, "UploadId");
  if (id.empty()) return absl::UnavailableError("destination: it began no upload");
  StoreRequest abort = object.With("DELETE", {{"uploadId", id}});
  if (!reply->headers.contains(kSseModeHeader)) {  // MinIO confirms only a part
    StoreRequest part = abort.With("PUT", {{"partNumber", "1"}});
    part.document = "test";
    reply = store.CallWithRetries(part);
  }
  abort.is_cleanup = true;
  store.CallWithRetries(abort).IgnoreError();
  RETURN_IF_ERROR(reply.status());
  Headers confirmed;
  for (const char* name : {kSseModeHeader, kSseKeyIdHeader}) {
    if (reply->headers.contains(name)) confirmed[name] = HeaderOf(reply->headers, name);
  }
  return confirmed;
}

bool IsMissingKmsKey(const absl::Status& status) {
  return ErrorCodeOf(status) == kMissingKmsKeyCode;
}

absl::StatusOr<bool> KmsProbe::HasKey(Store& store, const StoreRequest& object,
                                      const std::string& key_id) {
  {
    absl::MutexLock lock(&mu_);
    const auto found = known_.find(key_id);
    if (found != known_.end() && RealClock().SteadyNow() < found->second.until) {
      return found->second.has_key;
    }
  }
  ASSIGN_OR_RETURN(const bool has_key, TryKmsUpload(store, object, key_id));
  absl::MutexLock lock(&mu_);
  if (known_.size() >= kKnownKmsKeysMax) known_.clear();
  known_[key_id] = {has_key, RealClock().SteadyNow() + absl::Minutes(1)};
  return has_key;
}

absl::Status KmsProbe::AddEncryption(Store& store, const StoreRequest& object,
                                     const Headers& described, Headers& headers) {
  if (HeaderOf(described, kSseModeHeader) == kSseS3Algorithm) {
    headers[kSseModeHeader] = kSseS3Algorithm;
    return absl::OkStatus();
  }
  crypto::KmsChoice key{HeaderOf(described, kSseKeyIdHeader)};
  // No key can be created under the name of one of Amazon's, so the default key takes its place.
  if (!crypto::IsKeyName(key.name())) key.key_id.clear();
  ASSIGN_OR_RETURN(const bool has_key, HasKey(store, object, key.key_id));
  if (!has_key) {
    const std::string need = key.key_id.empty()
                                 ? "a default KMS key; add a line NAME:BASE64 to a Ballast's "
                                   "--encryption-key-file"
                                 : absl::StrCat("the KMS key '", key.name(),
                                                "'; at a Ballast, run 'ballast encryption "
                                                "create-key ",
                                                key.name(), "'");
    return WithErrorCode(
        absl::FailedPreconditionError("it uses SSE-KMS, and the destination lacks " + need),
        kMissingKmsKeyCode);
  }
  headers[kSseModeHeader] = kSseKmsAlgorithm;
  if (!key.key_id.empty()) headers[kSseKeyIdHeader] = key.key_id;
  if (described.contains(kSseContextHeader))
    headers[kSseContextHeader] = HeaderOf(described, kSseContextHeader);
  return absl::OkStatus();
}

}  // namespace ballast::s3::importer
