// SPDX-License-Identifier: Apache-2.0
#include "replication/delivery/key_sender.h"

#include <algorithm>
#include <cstddef>

#include "catalog/documents/object_lock.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/replica_origin.h"
#include "replication/check/copy_comparison.h"
#include "replication/core/key_delivery.h"
#include "replication/delivery/imported_buckets.h"
#include "replication/delivery/key_requests.h"
#include "replication/delivery/source_versions.h"
#include "replication/source_reports.h"

namespace ballast::replication {
namespace {

constexpr absl::Duration kTraitsLifetime = absl::Seconds(1);
constexpr uint32_t kTransientFailuresMax = 5;
constexpr size_t kRememberedKeysMax = 4096;
constexpr uint32_t kTransientRetryMs = 100;
constexpr uint32_t kBlamedRetryMsMax = 30'000;
constexpr uint64_t kBlamedFailuresPerStep = 8;
constexpr absl::Duration kBlamedWaitStep = absl::Milliseconds(50);
constexpr absl::Duration kBlamedWaitMax = absl::Seconds(2);

// Whether the foreign object that blocks a key is one that this bucket has imported.
absl::StatusOr<bool> AdoptImported(client::Client& client, const Binding& binding,
                                   KeyRequests& requests) {
  if (binding.target.remote_bucket != binding.bucket.name) return false;
  ASSIGN_OR_RETURN(const s3::Destination destination,
                   s3::Destinations(client).Describe(binding.target.destination));
  ASSIGN_OR_RETURN(const uint64_t unix_ms, ImportedUpTo(client, binding.bucket, destination.url));
  if (unix_ms == 0) return false;
  return requests.AdoptNewest(unix_ms);
}

}  // namespace

std::optional<Binding> FindBinding(const s3::Bucket& bucket, uint64_t target) {
  const absl::StatusOr<s3::Replication> replication = s3::ParseReplication(bucket.replication);
  if (!replication.ok()) return std::nullopt;
  for (const s3::ReplicationTarget& one : replication->targets) {
    if (one.id == target && !one.paused()) return Binding{bucket, one};
  }
  return std::nullopt;
}

BucketNeeds NeedsOf(const s3::Bucket& source) {
  if (!source.object_lock.empty()) return BucketNeeds::kObjectLock;
  return source.versioning == s3::kVersioningEnabled ? BucketNeeds::kVersioning
                                                     : BucketNeeds::kExistence;
}

bool TargetState::BlamesKey(const std::string& key) {
  const absl::MutexLock lock(&mu_);
  if (blames_keys_) return true;
  if (transient_failures_.size() >= kRememberedKeysMax) transient_failures_.clear();
  blames_keys_ = ++transient_failures_[key] >= kTransientFailuresMax;
  return blames_keys_;
}

void TargetState::EndBlame() {
  const absl::MutexLock lock(&mu_);
  blames_keys_ = false;
}

absl::Duration TargetState::OnBlamedFailure() {
  const absl::MutexLock lock(&mu_);
  const auto steps = static_cast<int64_t>(++blamed_failures_ / kBlamedFailuresPerStep);
  return std::min(kBlamedWaitStep * steps, kBlamedWaitMax);
}

void TargetState::OnDelivered(const std::string& key) {
  availability.OnSuccess();
  const absl::MutexLock lock(&mu_);
  transient_failures_.erase(key);
  blamed_failures_ = 0;
}

KeySender::KeySender(const Context& context, const s3::Destination& destination,
                     const Binding& binding, client::Cancellation& cancel,
                     std::function<absl::Status()> await_reservation)
    : context_(context),
      region_(destination.region),
      cancel_(cancel),
      await_reservation_(std::move(await_reservation)),
      link_(destination, binding.target.remote_bucket,
            BucketIdOf(context.client.cluster().cluster_id(), binding.bucket.name), cancel),
      journal_(context.client, link_.store(), destination.name, binding.target.id) {
  link_.store().set_pause(context.load.pause);
}

absl::Duration KeySender::Pause() const { return context_.state.availability.Pause(); }

void KeySender::OnOutage(const absl::Status& error) {
  if (cancel_.cancelled()) return;
  if (absl::IsUnavailable(error)) {
    context_.load.availability.OnFailure(error);
    context_.state.availability.OnLoggedFailure();
  } else {
    context_.state.availability.OnFailure(error);
  }
  const absl::MutexLock lock(&mu_);
  traits_until_ = {};
}

absl::StatusOr<RemoteTraits> KeySender::Probe(const Binding& binding, BucketNeeds needs) {
  if (binding.target.from_all && binding.bucket.name != kUnbucketed) {
    RETURN_IF_ERROR(s3::BucketClaims(context_.client, binding.target.destination)
                        .Claim(binding.bucket, link_.store()));
  }
  const absl::StatusOr<RemoteTraits> traits = link_.ReadTraits();
  // A bucket that an administrator has named is created again only by an administrator.
  bool prepares = binding.target.from_all && absl::IsNotFound(traits.status());
  if (!prepares) RETURN_IF_ERROR(traits.status());
  if (!prepares && context_.state.prepared >= needs) return traits;
  if (prepares) {
    const std::string& bucket = binding.bucket.name;
    ASSIGN_OR_RETURN(const bool lost,
                     IsCopyLost(context_.client, bucket, binding.target, link_, cancel_));
    if (lost) {
      LogWarning("replication.copy_lost",
                 {{"bucket", bucket}, {"destination", binding.target.destination}});
      RETURN_IF_ERROR(RestartCopy(context_.client, bucket, binding.target, cancel_));
    }
  }
  if (!prepares && !traits->suspended && needs >= BucketNeeds::kVersioning) {
    prepares = !traits->versioned;
    if (!prepares && needs == BucketNeeds::kObjectLock) {
      ASSIGN_OR_RETURN(const bool locks, link_.HasObjectLock());
      prepares = !locks;
    }
  }
  if (prepares) {
    ASSIGN_OR_RETURN(const s3::RemoteBucket remote,
                     s3::PrepareRemoteBucket(context_.client, link_.store(), binding.bucket,
                                             link_.bucket(), region_));
    for (const std::string& warning : remote.warnings) {
      LogWarning("replication.bucket_differs", {{"bucket", binding.bucket.name}, {"why", warning}});
    }
  }
  context_.state.prepared = needs;
  return prepares ? link_.ReadTraits() : traits;
}

std::optional<RemoteTraits> KeySender::Traits(const Binding& binding) {
  const BucketNeeds needs = NeedsOf(binding.bucket);
  {
    const absl::MutexLock lock(&mu_, absl::Condition(&idle_));
    if (RealClock().SteadyNow() < traits_until_ && context_.state.prepared >= needs) return traits_;
    if (Pause() > absl::ZeroDuration()) return std::nullopt;
    idle_ = false;
  }
  const bool is_first = context_.state.prepared == BucketNeeds::kNothing;
  const absl::StatusOr<RemoteTraits> traits = Probe(binding, needs);
  if (traits.ok() && !traits->is_ballast())
    link_.limitations().Refresh(context_.client, link_.store(), is_first ? link_.bucket() : "");
  if (!traits.ok()) {
    context_.state.EndBlame();
    OnOutage(traits.status());
  }
  const absl::MutexLock lock(&mu_);
  idle_ = true;
  if (!traits.ok()) return std::nullopt;
  traits_until_ = RealClock().SteadyNow() + kTraitsLifetime;
  return traits_ = *traits;
}

void KeySender::Prepare(const Binding& binding) {
  if (!Traits(binding).has_value()) return;
  context_.load.availability.OnSuccess();
  context_.state.availability.OnSuccess();
}

std::optional<KeySender::Acknowledgement> KeySender::Send(const v1::PendingKey& key,
                                                          const Binding& binding) {
  const std::optional<RemoteTraits> traits = Traits(binding);
  if (!traits.has_value()) return std::nullopt;
  const auto admit = [this](uint64_t bytes) -> absl::Status {
    if (bytes == 0) RETURN_IF_ERROR(link_.store().AwaitPause());  // a body is not interrupted
    RETURN_IF_ERROR(context_.load.AdmitBytes(bytes, cancel_));
    return await_reservation_();
  };
  if (const absl::Status written = journal_.Flush(key.key(), [&] { return admit(0); });
      !written.ok()) {
    OnOutage(written);
    return std::nullopt;
  }
  const RequestContext context{context_.client, context_.ring, link_,
                               cancel_,         admit,         context_.load.PieceBytes()};
  KeyRequests requests(context, *traits, binding.target.id, key);
  KeyRules rules = RulesOfKey(key.key(), binding.target, link_.source_id(), *traits);
  rules.promoted = binding.bucket.promoted;
  KeyOutcome outcome = DeliverKey(key, rules, requests);
  if (outcome.error.GetPayload(kForeignObjectPayload).has_value() &&
      AdoptImported(context_.client, binding, requests).value_or(false)) {
    outcome = DeliverKey(key, rules, requests);
  }
  const absl::Status& error = outcome.error;
  Acknowledgement& acknowledgement = outcome.acknowledgement;
  if (error.ok()) {
    ++context_.load.sent_keys;
    context_.load.availability.OnSuccess();
    context_.state.OnDelivered(key.key());
    if (key.failures() > 0) context_.state.EndBlame();
    return std::move(acknowledgement);
  }
  if (abandons_uploads_) requests.pending_upload().Abandon();
  if (cancel_.cancelled()) return std::nullopt;
  // A key that advances is not failing, however many attempts it takes.
  const bool has_advanced = requests.pending_upload().has_advanced();
  if (has_advanced) context_.state.OnDelivered(key.key());
  if (!absl::IsUnavailable(error) && !IsBucketFailure(error)) {
    if (acknowledgement.error() != key.error()) {
      LogWarning("replication.key_failed", {{"key", key.key()}, {"error", error.message()}});
    }
    return std::move(acknowledgement);
  }
  // The probe before each attempt has succeeded, so it may be this key that the destination cannot take.
  if (absl::IsUnavailable(error) && !has_advanced && context_.state.BlamesKey(key.key())) {
    acknowledgement.set_retry_after_ms(
        std::min(acknowledgement.retry_after_ms(), kBlamedRetryMsMax));
    cancel_.WaitFor(context_.state.OnBlamedFailure());
    return std::move(acknowledgement);
  }
  OnOutage(error);
  if (acknowledgement.deliveries().empty() && acknowledgement.removals().empty())
    return std::nullopt;
  // Otherwise a key with many versions might never get through an unreliable network.
  acknowledgement.set_retry_after_ms(kTransientRetryMs);
  return std::move(acknowledgement);
}

void Availability::OnFailure(const absl::Status& error) {
  const SteadyTime now = RealClock().SteadyNow();
  absl::Duration pause;
  {
    const absl::MutexLock lock(&mu_);
    if (!backoff_.OnFailure(now)) return;
    pause = backoff_.Remaining(now);
  }
  // A connection that was closed while idle is no news.
  Log(pause < absl::Milliseconds(400) ? LogLevel::kDebug : LogLevel::kWarning,
      "replication.destination_failed",
      {{"destination", name_},
       {"error", error.message()},
       {"retry_in", absl::FormatDuration(pause)}});
}

void Availability::OnLoggedFailure() {
  const SteadyTime now = RealClock().SteadyNow();
  const absl::MutexLock lock(&mu_);
  backoff_.OnFailure(now);
}

void Availability::OnSuccess() {
  const absl::MutexLock lock(&mu_);
  backoff_.OnSuccess();
}

bool Availability::failing() const {
  const absl::MutexLock lock(&mu_);
  return backoff_.failing();
}

absl::Duration Availability::Pause() const {
  const SteadyTime now = RealClock().SteadyNow();
  const absl::MutexLock lock(&mu_);
  return backoff_.Remaining(now);
}

absl::Status DestinationLoad::AdmitBytes(uint64_t bytes, const client::Cancellation& cancel) {
  if (const uint64_t rate = bytes_per_second; rate != 0) {
    absl::Duration wait;
    {
      const absl::MutexLock lock(&mu_);
      wait = throttle_.Reserve(bytes, rate, RealClock().SteadyNow());
    }
    if (cancel.WaitFor(wait)) return absl::CancelledError("interrupted");
  }
  sent_bytes += bytes;
  return absl::OkStatus();
}

uint64_t DestinationLoad::PieceBytes() const {
  const uint64_t rate = bytes_per_second;
  return rate == 0 ? KiB(256) : std::clamp<uint64_t>(rate / 32, 1, KiB(256));
}

}  // namespace ballast::replication
