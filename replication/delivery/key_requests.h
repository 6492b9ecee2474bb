// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/keys/key_ring_store.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "protos/replication.pb.h"
#include "replication/core/key_stores.h"
#include "replication/remote_link.h"
#include "replication/transfer/verified_upload.h"

namespace ballast::replication {

// What a pending key's `upload` says (docs/design/replication.md#delivery). Empty if it is of another remote bucket.
struct LoggedUpload {
  static LoggedUpload Parse(const std::string& text, const std::string& bucket_id);

  std::string id;
  std::string fingerprint;
};

// What the requests about one key need. It and everything in it outlive them.
struct RequestContext {
  client::Client& client;
  s3::KeyRingStore& ring;
  RemoteLink& link;
  client::Cancellation& cancel;
  // Called before each write to the destination, and with the bytes of each piece of a body. It may wait.
  std::function<absl::Status(uint64_t bytes)> admit;
  uint64_t piece_bytes;
};

// The one multipart upload that a pending key may have at the destination. It is logged with the key,
// so any endpoint can continue or abort it. For one thread.
class PendingUpload {
 public:
  PendingUpload(const RequestContext& context, const RemoteTraits& traits, uint64_t target,
                const v1::PendingKey& key);

  // SendUpload, which continues the logged upload if it has the same fingerprint, and otherwise replaces it.
  absl::StatusOr<s3::importer::Uploaded> Send(s3::importer::Upload upload);
  // As KeyStores::AbortUpload.
  absl::Status Abort();
  // One brief attempt to abort it, even after a cancellation.
  void Abandon();

  // Whether parts have arrived that the next attempt need not send.
  bool has_advanced() const { return has_advanced_ && !id_.empty(); }

 private:
  s3::importer::StoreRequest AbortRequest() const;
  absl::Status Replace(const std::string& id, const std::string& fingerprint);

  const RequestContext& context_;
  const RemoteTraits& traits_;
  const uint64_t target_;
  const v1::PendingKey& key_;
  std::string id_;           // empty: there is none
  std::string fingerprint_;  // empty: it cannot be continued
  bool has_advanced_ = false;
};

// The two real stores, for one key. For one thread.
//
// Failure: UNAVAILABLE and the errors of IsBucketFailure say nothing about the key.
class KeyRequests final : public KeyStores {
 public:
  KeyRequests(const RequestContext& context, const RemoteTraits& traits, uint64_t target,
              const v1::PendingKey& key);

  absl::StatusOr<std::vector<v1::ObjectInfo>> ListSource() override;
  absl::StatusOr<std::vector<RemoteEntry>> ListRemote() override;
  absl::StatusOr<std::optional<RemoteEntry>> Head(const std::string& version_id) override;
  absl::StatusOr<RemoteEntry> Put(const v1::ObjectInfo& version, const ReplicaOrigin& origin,
                                  const RemoteEntry* newest) override;
  absl::StatusOr<RemoteEntry> AddMarker(const v1::ObjectInfo& marker,
                                        const RemoteEntry* newest) override;
  absl::Status Delete(uint64_t unix_ms, const RemoteEntry& newest) override;
  absl::Status Remove(const std::string& version_id) override;
  absl::Status Retain(const RemoteEntry& entry) override;
  absl::Status Update(const v1::ObjectInfo& version, const std::string& version_id) override;
  absl::Status AbortUpload() override { return pending_upload_.Abort(); }

  PendingUpload& pending_upload() { return pending_upload_; }
  // If the destination's newest version is not later than `unix_ms`, Head no longer reports it as foreign.
  absl::StatusOr<bool> AdoptNewest(uint64_t unix_ms);

 private:
  s3::importer::Headers ConditionOn(const RemoteEntry* newest) const;
  absl::StatusOr<s3::importer::Upload> PrepareUpload(const v1::ObjectInfo& version,
                                                     const ReplicaOrigin& origin,
                                                     const RemoteEntry* newest);
  // After a refusal, sends it again without what may have caused that.
  absl::StatusOr<s3::importer::Uploaded> SendReducing(s3::importer::Upload& upload);
  absl::Status NoteOmitted(Limitations omitted);
  // Fails unless a private object may be sent without the ACL that caused `refusal`.
  absl::Status CheckBucketIsPrivate(const absl::Status& refusal);
  absl::StatusOr<s3::importer::StoreReply> Write(const s3::importer::StoreRequest& request);
  absl::StatusOr<s3::importer::StoreReply> DeleteCurrent(uint64_t unix_ms,
                                                         const RemoteEntry* newest,
                                                         const v1::ObjectInfo* marker);
  absl::Status CheckObjectLock();
  // As Update, for only the owner and the ACL, in stores that have them.
  absl::Status UpdateAccess(const v1::ObjectInfo& version, const std::string& version_id);
  // For a store that takes no entries.
  absl::Status MakePrivate(const s3::importer::StoreRequest& replica);
  absl::Status UpdateTags(const v1::ObjectInfo& version, const s3::importer::StoreRequest& replica);
  absl::Status UpdateLock(const v1::ObjectInfo& version, const s3::importer::StoreRequest& replica);

  const RequestContext& context_;
  const RemoteTraits& traits_;
  const std::string& key_;  // with its bucket
  const std::string name_;
  PendingUpload pending_upload_;
  std::optional<RemoteEntry> adopted_;
};

// Whether every key would fail like this, until an administrator acts: wrong credentials, no bucket, no space.
bool IsBucketFailure(const absl::Status& status);

}  // namespace ballast::replication
