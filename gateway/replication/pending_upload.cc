// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/pending_upload.h"

#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/client.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/history.h"
#include "common/types/replica_origin.h"
#include "gateway/replication/key_requests.h"
#include "gateway/replication/source_keys.h"
#include "gateway/transfer/resumption.h"

namespace ballast::replication {
namespace {

constexpr absl::Duration kAbortMax = absl::Seconds(2);  // it delays a shutdown
// Once a key has failed so often, an upload that cannot be aborted no longer holds it back.
constexpr uint32_t kAbortFailuresMax = 2;
// After so many failures, an internal error of the destination may be due to the upload itself.
constexpr uint32_t kFailuresPerUpload = 16;
constexpr uint32_t kPartRetries = 5;  // 8 s in all
constexpr size_t kFingerprintDigits = 32;

}  // namespace

LoggedUpload LoggedUpload::Parse(const std::string& text, const std::string& bucket_id) {
  const ReceiptText logged = ReceiptText::Parse(text);
  // The destination may be another store by now, where the id could be somebody else's.
  if (logged.bucket_id != bucket_id) return {};
  const std::string& id = logged.version_id;
  if (id.find(' ') != kFingerprintDigits) return {id, ""};
  return {id.substr(kFingerprintDigits + 1), id.substr(0, kFingerprintDigits)};
}

PendingUpload::PendingUpload(const Context& context, uint64_t target, const v1::PendingKey& key)
    : context_(context), target_(target), key_(key) {
  LoggedUpload logged = LoggedUpload::Parse(key.upload(), context.traits.bucket_id);
  id_ = std::move(logged.id);
  fingerprint_ = std::move(logged.fingerprint);
}

absl::StatusOr<s3::importer::Uploaded> PendingUpload::Send(s3::importer::Upload upload) {
  const std::string fingerprint = IsWorthResuming(upload) ? FingerprintOf(upload) : "";
  // Otherwise it stays until another has begun: the destination may refuse these attributes, and the
  // logged upload may be the one without them.
  if (fingerprint.empty() || fingerprint_.empty()) RETURN_IF_ERROR(Abort());
  RETURN_IF_ERROR(context_.admit(0));
  upload.abort_max = kAbortMax;
  upload.on_upload = [&](const std::string& id) {
    if (!id.empty() && !upload.resumed_id.empty()) {
      LogWarning("replication.upload_restarted",
                 {{"key", key_.key()},
                  {"why", "it is gone, or the key lacks s3:ListMultipartUploadParts"}});
    }
    return Replace(id, fingerprint);
  };
  if (!fingerprint.empty()) {
    if (fingerprint == fingerprint_) upload.resumed_id = id_;
    upload.retries_min = kPartRetries;
    upload.keeps_parts = [this](const absl::Status&) { return !fingerprint_.empty(); };
    // An upload that had to be replaced may have to be again, so its parts are no progress.
    upload.on_part = [this, before = id_] {
      has_advanced_ = !fingerprint_.empty() && (before.empty() || before == id_);
    };
  }
  auto uploaded = SendUpload(context_.link.store(), upload);
  if (s3::importer::ErrorCodeOf(uploaded.status()) == "InternalError" && !has_advanced_ &&
      (key_.failures() + 1) % kFailuresPerUpload == 0) {
    Abort().IgnoreError();
  }
  return uploaded;
}

absl::Status PendingUpload::Replace(const std::string& id, const std::string& fingerprint) {
  if (!id.empty() && id != id_) RETURN_IF_ERROR(Abort());
  id_ = id;
  fingerprint_.clear();
  std::string text = ReceiptText{id, context_.traits.bucket_id}.Text();
  if (id.empty() || text.size() > kRemoteVersionIdBytesMax) return absl::OkStatus();
  if (!fingerprint.empty() && text.size() + kFingerprintDigits < kRemoteVersionIdBytesMax) {
    fingerprint_ = fingerprint;
    text = absl::StrCat(fingerprint, " ", text);
  }
  const absl::Status status =
      RecordUpload(context_.client, target_, key_.key(), text, context_.cancel);
  return status.ok() || absl::IsCancelled(status)
             ? status
             : absl::FailedPreconditionError(
                   absl::StrCat("cannot record its upload in the source: ", status.message()));
}

s3::importer::StoreRequest PendingUpload::AbortRequest() const {
  return context_.link.Request(context_.link.NameOf(key_.key()))
      .With("DELETE", {{"uploadId", id_}});
}

absl::Status PendingUpload::Abort() {
  if (id_.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(context_.admit(0));
  absl::Status status = context_.link.store().Call(AbortRequest()).status();
  if (absl::IsCancelled(status) || IsBucketFailure(status) ||
      (absl::IsUnavailable(status) && key_.failures() < kAbortFailuresMax)) {
    return status;
  }
  if (!status.ok() && !absl::IsNotFound(status)) {
    LogWarning("replication.upload_left", {{"key", key_.key()}, {"error", status.message()}});
  }
  id_.clear();
  return absl::OkStatus();
}

void PendingUpload::Abandon() {
  if (id_.empty()) return;
  s3::importer::StoreRequest abort = AbortRequest();
  abort.is_cleanup = true;
  abort.silence_max = kAbortMax;
  context_.link.store().Call(abort).IgnoreError();
  id_.clear();
}

}  // namespace ballast::replication
