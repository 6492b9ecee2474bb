// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/buckets/bucket.h"
#include "catalog/config/destinations.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/keys/key_ring_store.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "replication/core/check_state.h"
#include "replication/delivery/source_versions.h"
#include "replication/remote_link.h"
#include "replication/transfer/remote_store.h"

namespace ballast::replication {

// Compares a bucket with its copy key by key (docs/design/replication.md#checking-the-copy). It only reads the destination.
// For one thread. Failure: as the client's and RemoteStore's.
class CopyComparison {
 public:
  // Everything outlives the comparison.
  struct Context {
    client::Client& client;
    s3::KeyRingStore& ring;
    const s3::Bucket& bucket;
    const s3::ReplicationTarget& target;
    RemoteLink& link;
    client::Cancellation& cancel;
  };
  struct Options {
    std::string start_after = "";
    // It also tolerates expired current objects, repairs a version only a few times, and ends with the
    // source's last key.
    bool background = false;
    // If the first key cannot be compared, it counts as unread, so that it does not block the others for ever.
    bool is_retry = false;
    // The ranges to read of a key with these versions.
    std::function<std::vector<DataRange>(const std::string& name, const std::vector<DataRange>&)>
        sample;
  };

  CopyComparison(const Context& context, RemoteTraits traits, Options options);

  // Absent at the end. A key that no rule selects counts as not in the source, and as equal.
  absl::StatusOr<std::optional<CheckedKey>> Next();
  // Makes pending again what can be sent again, and sets `key.resent`.
  absl::Status Repair(CheckedKey& key);

 private:
  using Entries = std::vector<v1::ObjectInfo>;  // of one key, oldest first
  using RemoteEntries = std::vector<RemoteEntry>;

  absl::Status Check(const Entries& source, const RemoteEntries& remote, CheckedKey& key);
  absl::Status Confirm(const KeyRules& rules, bool was_listed, CheckedKey& key);
  absl::StatusOr<KeyDifference> Compare(const Entries& source, const RemoteEntries& remote,
                                        const KeyRules& rules);
  // Reads the sample, or only `suspect` if that is not empty.
  absl::Status ReadData(const Entries& source, const RemoteEntries& remote, const KeyRules& rules,
                        DataRange suspect, CheckedKey& key);
  absl::StatusOr<bool> HasUndelivered(const Entries& entries, const KeyRules& rules);
  absl::StatusOr<RemoteEntries> ReadRemoteKey(const std::string& name, const Entries& source);
  absl::StatusOr<bool> IsHidden(const std::string& name, const RemoteEntries& remote);
  s3::importer::KeyLister ListAfterPrevious(size_t page_entries);

  const Context context_;
  const RemoteTraits traits_;
  const Options options_;
  std::string previous_;  // the last key that was returned
  SourceKeys source_keys_;
  s3::importer::KeyLister remote_keys_;
  Entries next_source_;
  std::optional<s3::importer::KeyHistory> next_remote_;
  MayHaveExpired expiry_;  // null until it is needed
};

// A few seconds of the background check of one target (docs/design/replication.md#checking-the-copy).
struct CheckStep {
  // Advances `state` and `usage`, also if it fails; `state` then has the error.
  void Run();

  CopyComparison::Context context;
  const s3::Destination& destination;
  size_t target_count;  // of the destination
  CheckState& state;
  CheckUsage& usage;
  // Called between keys. An error ends the step.
  std::function<absl::Status()> keep_alive;
  // Called before the first difference at a store that may be a Ballast is acted on.
  std::function<absl::Status()> check_not_promoted;
};

// Reads the lifecycle rules of the remote bucket. With `presumes`, any noncurrent version may have expired if it hides them.
// No replica there is older than `since_unix_ms`. `link` outlives the result. Failure: as RemoteStore's.
absl::StatusOr<MayHaveExpired> ReadRemoteExpiry(RemoteLink& link, uint64_t since_unix_ms,
                                                bool presumes = true);

// Receipts are wrong once the remote bucket has been deleted or replaced. Failure: as the client's and RemoteStore's.

// Whether versions have been delivered, and the remote bucket is missing or lacks the first few.
// Lifecycle rules at the destination can also cause the lack of any one.
enum class Lacks { kAll, kAny };
absl::StatusOr<bool> IsCopyLost(client::Client& client, const std::string& bucket,
                                const s3::ReplicationTarget& target, RemoteLink& link,
                                client::Cancellation& cancel, Lacks lacks = Lacks::kAll);

// Makes everything that has a receipt pending again. Call it before the remote bucket is created, so that a crash
// leaves no empty bucket that counts as complete.
absl::Status RestartCopy(client::Client& client, const std::string& bucket,
                         const s3::ReplicationTarget& target, client::Cancellation& cancel);

}  // namespace ballast::replication
