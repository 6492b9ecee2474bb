// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "catalog/buckets/buckets.h"
#include "catalog/config/destinations.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/keys/key_ring_store.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/base/steady_time.h"
#include "protos/replication.pb.h"
#include "replication/core/reservation.h"
#include "replication/recovery/format.h"
#include "replication/remote_link.h"
#include "replication/transfer/store.h"

namespace ballast::replication {

// Whether a destination or one of its buckets works, as one endpoint sees it. Logs failures. Thread-safe.
class Availability {
 public:
  explicit Availability(std::string name) : name_(std::move(name)) {}

  void OnFailure(const absl::Status& error);
  // The same for an error that is logged elsewhere.
  void OnLoggedFailure();
  void OnSuccess();

  bool failing() const;
  // For how long no request should be begun.
  absl::Duration Pause() const;

 private:
  const std::string name_;
  mutable absl::Mutex mu_;
  Backoff backoff_ ABSL_GUARDED_BY(mu_);
};

// What the lanes of one endpoint to one destination share. Thread-safe.
class DestinationLoad {
 public:
  explicit DestinationLoad(const std::string& name) : availability(name) {}

  // Counts the bytes, and waits until the bandwidth limit allows them. CANCELLED.
  absl::Status AdmitBytes(uint64_t bytes, const client::Cancellation& cancel);
  // The most to be admitted at once, so that all transfers advance under a low limit.
  uint64_t PieceBytes() const;

  Availability availability;
  const std::shared_ptr<s3::importer::RequestedPause> pause =
      std::make_shared<s3::importer::RequestedPause>(s3::importer::kTransferPauseMax);
  std::atomic<uint64_t> bytes_per_second = 0;  // 0: unlimited
  std::atomic<uint32_t> lanes = 0;             // that are running
  std::atomic<bool> is_crowded = false;        // more are waiting to run
  std::atomic<uint64_t> sent_bytes = 0;
  std::atomic<uint64_t> sent_keys = 0;

 private:
  absl::Mutex mu_;
  Throttle throttle_ ABSL_GUARDED_BY(mu_);
};

// A target with its bucket, as they were stored at some time.
struct Binding {
  s3::Bucket bucket;
  s3::ReplicationTarget target;
};
// Absent if the bucket has no such target, or all of its rules are disabled.
std::optional<Binding> FindBinding(const s3::Bucket& bucket, uint64_t target);

// What a remote bucket needs to hold all of its source. Each includes the previous ones.
enum class BucketNeeds { kNothing, kExistence, kVersioning, kObjectLock };
BucketNeeds NeedsOf(const s3::Bucket& source);

// What an endpoint remembers of a target. Thread-safe.
struct TargetState {
  explicit TargetState(const std::string& name) : availability(name) {}

  // Whether a key has failed like this so often that it is to blame, rather than the destination.
  // From then on every key is, until EndBlame, so that many such keys do not each pause the target.
  bool BlamesKey(const std::string& key);
  void EndBlame();
  // Counts a failure for which a key was blamed, and returns how long its sender has to wait: while
  // nothing gets through, the destination may be overloaded after all.
  absl::Duration OnBlamedFailure();
  void OnDelivered(const std::string& key);

  Availability availability;
  std::atomic<BucketNeeds> prepared = BucketNeeds::kNothing;

 private:
  absl::Mutex mu_;
  std::map<std::string, uint32_t> transient_failures_ ABSL_GUARDED_BY(mu_);
  bool blames_keys_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t blamed_failures_ ABSL_GUARDED_BY(mu_) = 0;  // since the last delivery
};

// Sends the keys of one target, and tells failures of a key from those of the destination. Thread-safe.
class KeySender {
 public:
  using Acknowledgement = v1::AcknowledgePendingKeysRequest::Key;

  // Everything outlives the sender.
  struct Context {
    client::Client& client;
    s3::KeyRingStore& ring;
    DestinationLoad& load;
    TargetState& state;
  };

  // `await_reservation` is called before each write.
  KeySender(const Context& context, const s3::Destination& destination, const Binding& binding,
            client::Cancellation& cancel, std::function<absl::Status()> await_reservation);

  // For how long no key should be begun.
  absl::Duration Pause() const;
  // Gives the remote bucket what the source needs.
  void Prepare(const Binding& binding);
  // Send writes what was added here before it delivers the key.
  recovery::Journal& journal() { return journal_; }
  // Absent if the key is to stay as it is.
  std::optional<Acknowledgement> Send(const v1::PendingKey& key, const Binding& binding);
  // From now on an interrupted upload is aborted, because nobody will continue it.
  void AbandonUploads() { abandons_uploads_ = true; }

 private:
  // Recent ones. One thread at a time reads them, and reports its failure.
  std::optional<RemoteTraits> Traits(const Binding& binding);
  absl::StatusOr<RemoteTraits> Probe(const Binding& binding, BucketNeeds needs);
  void OnOutage(const absl::Status& error);

  const Context context_;
  const std::string region_;
  client::Cancellation& cancel_;
  const std::function<absl::Status()> await_reservation_;
  RemoteLink link_;
  recovery::Journal journal_;
  std::atomic<bool> abandons_uploads_ = false;

  absl::Mutex mu_;
  bool idle_ ABSL_GUARDED_BY(mu_) = true;  // no thread is probing
  RemoteTraits traits_ ABSL_GUARDED_BY(mu_);
  SteadyTime traits_until_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::replication
