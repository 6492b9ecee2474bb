// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/source_keys.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "client/client.h"
#include "common/base/status_macros.h"
#include "common/types/history.h"
#include "common/types/ids.h"
#include "gateway/s3/model/unbucketed_objects.h"
#include "protos/replication.pb.h"

namespace ballast::replication {
namespace {

absl::Status AcknowledgeKey(client::Client& client, uint64_t target,
                            v1::AcknowledgePendingKeysRequest::Key key,
                            client::Cancellation& cancel) {
  ASSIGN_OR_RETURN(const ShardId shard, client.metadata().ShardOfKey(key.key()));
  v1::AcknowledgePendingKeysRequest request;
  request.set_target(target);
  *request.add_keys() = std::move(key);
  return client.metadata()
      .Ask<v1::AcknowledgePendingKeysResponse>(client::Target(shard), request, {&cancel, {}})
      .status();
}

}  // namespace

absl::StatusOr<std::vector<v1::ObjectInfo>> SourceKeys::Next() {
  while (more_ && (listed_.empty() || listed_.front().key() == listed_.back().key())) {
    ASSIGN_OR_RETURN(client::ListResult page, list_.prefix.empty()
                                                  ? s3::ListUnbucketed(client_, list_)
                                                  : versions_.List(list_, after_));
    more_ = page.more && !page.objects.empty();
    if (page.objects.empty()) break;
    list_.start_after = page.objects.back().key();
    after_ = page.objects.back().generation();
    absl::c_move(page.objects, std::back_inserter(listed_));
  }
  std::vector<v1::ObjectInfo> entries;
  while (!listed_.empty() && (entries.empty() || listed_.front().key() == entries.back().key())) {
    entries.push_back(std::move(listed_.front()));
    listed_.pop_front();
  }
  absl::c_reverse(entries);
  return entries;
}

absl::StatusOr<bool> IsKeyPending(client::Client& client, uint64_t target, const std::string& key,
                                  client::Cancellation& cancel) {
  ASSIGN_OR_RETURN(const ShardId shard, client.metadata().ShardOfKey(key));
  v1::FetchPendingKeysRequest request;
  request.set_target(target);
  request.set_only_key(key);
  ASSIGN_OR_RETURN(const auto response, client.metadata().Ask<v1::FetchPendingKeysResponse>(
                                            client::Target(shard), request, {&cancel, {}}));
  return !response.keys().empty();
}

// The oldest first, because a worker may fetch the key between two calls.
absl::Status ResendEntries(client::Client& client, uint64_t target, const std::string& key,
                           const std::vector<uint64_t>& generations, client::Cancellation& cancel,
                           ResendMode mode) {
  for (size_t next = 0; next < generations.size();) {
    v1::AcknowledgePendingKeysRequest::Key one;
    one.set_key(key);
    one.set_counts_repair(mode.counts_repair);
    one.set_damaged(mode.damaged);
    const size_t end = std::min(next + kPendingEntriesMax, generations.size());
    for (; next < end; ++next) one.add_resend(generations[next]);
    RETURN_IF_ERROR(AcknowledgeKey(client, target, std::move(one), cancel));
  }
  return absl::OkStatus();
}

absl::Status RecordUpload(client::Client& client, uint64_t target, const std::string& key,
                          const std::string& upload, client::Cancellation& cancel) {
  v1::AcknowledgePendingKeysRequest::Key one;
  one.set_key(key);
  one.set_begun_upload(upload);
  return AcknowledgeKey(client, target, std::move(one), cancel);
}

absl::Status RetryFailingKeys(client::Client& client, GroupId group, uint64_t target,
                              client::Cancellation& cancel) {
  v1::FetchPendingKeysRequest fetch;
  fetch.set_target(target);
  fetch.set_selection(v1::FetchPendingKeysRequest::SELECTION_FAILING);
  fetch.set_limit(256);
  std::map<uint32_t, std::pair<uint64_t, std::string>> reached;  // by shard
  while (true) {
    const auto page = client.metadata().Ask<v1::FetchPendingKeysResponse>(client::Target(group),
                                                                          fetch, {&cancel, {}});
    RETURN_IF_ERROR(page.status());
    // Repeating a key's error without a delay changes nothing else but its count of failures.
    v1::AcknowledgePendingKeysRequest retry;
    retry.set_target(target);
    for (const v1::PendingKey& key : page->keys()) {
      std::pair<uint64_t, std::string> position(key.since_unix_ms(), key.key());
      if (position <= reached[key.shard()] || key.error().empty()) continue;
      reached[key.shard()] = std::move(position);
      v1::AcknowledgePendingKeysRequest::Key& one = *retry.add_keys();
      one.set_key(key.key());
      one.set_error(key.error());
    }
    if (retry.keys().empty()) return absl::OkStatus();
    RETURN_IF_ERROR(
        client.metadata()
            .Ask<v1::AcknowledgePendingKeysResponse>(client::Target(group), retry, {&cancel, {}})
            .status());
    fetch.clear_cursors();
    for (const auto& [shard, position] : reached) {
      v1::FetchPendingKeysRequest::Cursor& cursor = *fetch.add_cursors();
      cursor.set_shard(shard);
      cursor.set_unix_ms(position.first);
      cursor.set_key(position.second);
    }
  }
}

}  // namespace ballast::replication
