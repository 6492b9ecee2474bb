// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "gateway/replication/core/key_stores.h"
#include "gateway/replication/remote_link.h"
#include "gateway/s3/model/key_ring_store.h"
#include "gateway/s3/model/replication_rules.h"
#include "gateway/transfer/http_client.h"
#include "gateway/transfer/tags_and_locks.h"
#include "gateway/transfer/verified_upload.h"
#include "protos/object_info.pb.h"

// The source's side of a delivery. Keys are with their bucket.

namespace ballast::replication {

// `target` outlives the result.
KeyRules RulesOfKey(const std::string& key, const s3::ReplicationTarget& target,
                    const std::string& source_id, const RemoteTraits& remote);

// The entries of one key, oldest first.
absl::StatusOr<std::vector<v1::ObjectInfo>> ListSourceKey(client::Client& client,
                                                          const std::string& key,
                                                          client::Cancellation& cancel);

s3::importer::VersionLock LockOf(const v1::ObjectInfo& version);

// Everything that the metadata decides: headers, parts, digests. It has no origin, condition or callback yet. Pure.
s3::importer::Upload PlanUpload(const v1::ObjectInfo& version, bool to_ballast);
s3::importer::Upload PlanUpload(const v1::ObjectInfo& version, const RemoteTraits& remote);

// Makes an error of the source one that no destination gives: CANCELLED, or FAILED_PRECONDITION.
absl::Status SourceError(const absl::Status& status);
// Whether such an error says that the source no longer has the version.
bool IsGoneFromSource(const absl::Status& status);

// A range of the plaintext, or under SSE-C of the stored bytes, in pieces of at most `piece_bytes`. Its errors and those of its reads are SourceErrors.
absl::StatusOr<std::unique_ptr<s3::importer::HttpResponse>> OpenSourceRange(
    client::Client& client, s3::KeyRingStore& ring, const v1::ObjectInfo& version, uint64_t offset,
    uint64_t size, uint64_t piece_bytes);

}  // namespace ballast::replication
