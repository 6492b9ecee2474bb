// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/object/versions.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/types/ids.h"
#include "common/types/unbucketed.h"
#include "protos/object_info.pb.h"

namespace ballast::replication {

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
