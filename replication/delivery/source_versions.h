// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/keys/key_ring_store.h"
#include "client/object/versions.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/types/ids.h"
#include "common/types/objects/buckets.h"
#include "protos/object_info.pb.h"
#include "replication/core/key_stores.h"
#include "replication/remote_link.h"
#include "replication/transfer/http_client.h"
#include "replication/transfer/verified_upload.h"

namespace ballast::replication {

// The source's side of a delivery. Keys are with their bucket.

// `target` outlives the result.
KeyRules RulesOfKey(const std::string& key, const s3::ReplicationTarget& target,
                    const std::string& source_id, const RemoteTraits& remote);

// The entries of one key, oldest first.
absl::StatusOr<std::vector<v1::ObjectInfo>> ListSourceKey(client::Client& client,
                                                          const std::string& key,
                                                          client::Cancellation& cancel);

s3::importer::VersionLock LockOf(const v1::ObjectInfo& version);

// Everything that the metadata decides: headers, encryption, parts, digests. It has no origin, condition or
// callback yet. Errors: those of `encrypt`.
absl::StatusOr<s3::importer::Upload> PlanUpload(const v1::ObjectInfo& version,
                                                const RemoteTraits& remote,
                                                s3::importer::Encrypt encrypt);

// Makes an error of the source one that no destination gives: CANCELLED, or FAILED_PRECONDITION.
absl::Status SourceError(const absl::Status& status);
// Whether such an error says that the source no longer has the version.
bool IsGoneFromSource(const absl::Status& status);

// A range of the plaintext, or under SSE-C of the stored bytes, in pieces of at most `piece_bytes`. Its errors and those of its reads are SourceErrors.
absl::StatusOr<std::unique_ptr<s3::importer::HttpResponse>> OpenSourceRange(
    client::Client& client, s3::KeyRingStore& ring, const v1::ObjectInfo& version, uint64_t offset,
    uint64_t size, uint64_t piece_bytes);

// The keys of a bucket, in order.
class SourceKeys {
 public:
  SourceKeys(client::Client& client, const std::string& bucket, client::Cancellation& cancel)
      : client_(client), versions_(client, &cancel) {
    list_.prefix = KeyPrefixOf(bucket);
    list_.cancel = &cancel;
  }

  // Before the first Next. `name` is without the bucket.
  void StartAfter(const std::string& name) { list_.start_after = list_.prefix + name; }
  // The entries of one key, oldest first. Empty at the end.
  absl::StatusOr<std::vector<v1::ObjectInfo>> Next();

 private:
  client::Client& client_;
  client::Versions versions_;
  client::ListOptions list_;
  std::optional<uint64_t> after_;
  std::deque<v1::ObjectInfo> listed_;
  bool more_ = true;
};

// Whether the key has any undelivered change.
absl::StatusOr<bool> IsKeyPending(client::Client& client, uint64_t target, const std::string& key,
                                  client::Cancellation& cancel);

// As in AcknowledgePendingKeysRequest.
struct ResendMode {
  bool counts_repair = false;
  bool damaged = false;
};

// These entries of a key, oldest first, lose their receipts of the target and become pending.
absl::Status ResendEntries(client::Client& client, uint64_t target, const std::string& key,
                           const std::vector<uint64_t>& generations, client::Cancellation& cancel,
                           ResendMode mode = {});

// Stores `upload` with the pending key, in the place of an earlier one.
absl::Status RecordUpload(client::Client& client, uint64_t target, const std::string& key,
                          const std::string& upload, client::Cancellation& cancel);

// Makes the retries of a group's failing keys due.
absl::Status RetryFailingKeys(client::Client& client, GroupId group, uint64_t target,
                              client::Cancellation& cancel);

}  // namespace ballast::replication
