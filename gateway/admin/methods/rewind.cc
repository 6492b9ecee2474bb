// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <atomic>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/object/versions.h"
#include "client/public/operations.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/env/optional_thread.h"
#include "common/types/buckets.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/methods/call.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/rewind_planner.h"
#include "gateway/s3/model/stored_access.h"
#include "gateway/s3/policy/grants.h"
#include "protos/admin_s3.pb.h"
#include "protos/common.pb.h"
#include "protos/master_service.pb.h"

namespace ballast::admin {
namespace {

constexpr size_t kRewindThreads = 8;
constexpr absl::Duration kRewindProgressInterval = absl::Seconds(2);

bool HasPublicAcl(const v1::ObjectInfo& version) {
  const auto grants = s3::iam::DecodeGrants(s3::MetadataOf(version, s3::kObjectGrantsName));
  return grants.has_value() && s3::iam::HasPublicGrant(*grants);
}

class Rewinder {
 public:
  Rewinder(Call& call, const api::RewindRequest& request, Stream<api::RewindResponse> stream)
      : call_(call), request_(request), stream_(stream), versions_(call.client, &call.cancel) {}

  absl::Status Run() {
    const size_t slash = request_.target().find('/');
    const std::string prefix =
        slash == std::string::npos ? request_.target() + "/" : request_.target();
    ASSIGN_OR_RETURN(const s3::Bucket bucket,
                     s3::Buckets(call_.client).SettleRules(request_.target().substr(0, slash)));
    if (bucket.versioning != s3::kVersioningEnabled) {
      return absl::FailedPreconditionError(
          bucket.versioning.empty() ? "the bucket is not versioned, so it keeps no earlier state"
                                    : "versioning is suspended, so a rewind would replace objects "
                                      "permanently; enable it first");
    }
    blocks_public_acls_ = s3::ParseAccess(bucket).block.block_acls;
    s3::RewindPlanner planner(request_.to_unix_ms());
    std::vector<s3::RewindStep> steps;
    const auto add = [&](std::optional<s3::RewindStep> step) {
      if (step.has_value()) steps.push_back(*std::move(step));
    };
    RETURN_IF_ERROR(versions_.ForEachPage(prefix, [&](const std::vector<v1::ObjectInfo>& page) {
      for (const v1::ObjectInfo& entry : page) add(planner.Add(entry));
      return Perform(std::exchange(steps, {}));
    }));
    add(planner.Finish());
    RETURN_IF_ERROR(Perform(steps));
    return Summarize();
  }

 private:
  using Kind = s3::RewindStep::Kind;

  // Fails if somebody has changed the key since it was listed.
  absl::Status Perform(const s3::RewindStep& step) {
    if (step.kind == Kind::kLost) {
      return absl::NotFoundError(
          "its version of that time has been deleted permanently; left unchanged");
    }
    if (step.kind == Kind::kRestore && blocks_public_acls_ && HasPublicAcl(step.version)) {
      return absl::PermissionDeniedError(absl::StrCat(
          "version ", VersionIdText(step.version.version_id()),
          " has a public ACL and the bucket has BlockPublicAcls; make that version private first"));
    }
    if (request_.dry_run() || step.kind == Kind::kUnchanged) return absl::OkStatus();
    if (step.kind == Kind::kDelete) {
      return versions_.Delete({.key = step.key, .if_generation_match = step.current_generation})
          .status();
    }
    client::PutOptions put;
    put.if_generation_match = step.current_generation;
    put.replicas = step.version.explicit_replicas() ? step.version.wanted_replicas() : 0;
    put.cancel = &call_.cancel;
    for (const v1::UserMetadata& entry : step.version.metadata()) {
      put.metadata.emplace_back(entry.name(), entry.value());
    }
    ASSIGN_OR_RETURN(const auto source, call_.client.OpenSource(step.version, {}, &call_.cancel));
    return call_.client.Put(step.key, *source, put).status();
  }

  // Works in parallel, and reports in order.
  absl::Status Perform(const std::vector<s3::RewindStep>& steps) {
    std::vector<absl::Status> results(steps.size());
    std::atomic<size_t> next = 0;
    const auto work = [&](bool reports) {
      for (size_t i = next++; i < steps.size() && !call_.cancel.cancelled(); i = next++) {
        results[i] = Perform(steps[i]);
        ++keys_;
        if (results[i].ok()) bytes_ += steps[i].version.size_bytes();
        if (reports) ReportProgress();
      }
    };
    std::vector<std::thread> threads;
    while (threads.size() + 1 < std::min(kRewindThreads, steps.size()) &&
           TryStartThread(threads, [&work] { work(false); })) {
    }
    work(true);
    for (std::thread& thread : threads) thread.join();
    if (call_.cancel.cancelled())
      return absl::CancelledError("interrupted; run it again with the same time to continue");
    for (size_t i = 0; i < steps.size(); ++i) RETURN_IF_ERROR(Report(steps[i], results[i]));
    return absl::OkStatus();
  }

  // A failure shows at the next change or at the end.
  void ReportProgress() {
    const SteadyTime now = RealClock().SteadyNow();
    if (now < next_progress_) return;
    next_progress_ = now + kRewindProgressInterval;
    api::RewindResponse response;
    *response.mutable_progress() = Totals();
    progress_sent_.Update(stream_(response));
  }

  absl::Status Report(const s3::RewindStep& step, const absl::Status& status) {
    if (step.kind == Kind::kUnchanged) return progress_sent_;
    const bool restores = step.kind == Kind::kRestore;
    api::RewindResponse response;
    api::RewindResponse::Change& change = *response.mutable_change();
    change.set_key(step.key);
    if (status.ok()) {
      ++(restores ? restored_ : deleted_);
      change.set_action(restores ? "restore" : "delete");
      if (restores) change.set_version_id(VersionIdText(step.version.version_id()));
    } else {
      ++failed_;
      *change.mutable_error() = ToError(status);
    }
    return stream_(response);
  }

  api::RewindResponse::Totals Totals() const {
    api::RewindResponse::Totals totals;
    totals.set_examined(keys_);
    totals.set_restored(restored_);
    totals.set_deleted(deleted_);
    totals.set_failed(failed_);
    totals.set_copied_bytes(bytes_);
    return totals;
  }

  absl::Status Summarize() {
    api::RewindResponse response;
    *response.mutable_result() = Totals();
    response.mutable_result()->set_unchanged(keys_ - restored_ - deleted_ - failed_);
    return stream_(response);
  }

  Call& call_;
  const api::RewindRequest& request_;
  const Stream<api::RewindResponse> stream_;
  absl::Status progress_sent_;
  client::Versions versions_;
  bool blocks_public_acls_ = false;
  std::atomic<uint64_t> keys_ = 0;
  std::atomic<uint64_t> bytes_ = 0;
  uint64_t restored_ = 0;
  uint64_t deleted_ = 0;
  uint64_t failed_ = 0;
  SteadyTime next_progress_ = RealClock().SteadyNow() + kRewindProgressInterval;
};

absl::Status Rewind(Call& call, const api::RewindRequest& request,
                    Stream<api::RewindResponse> stream) {
  // The caller's clock may be a little ahead.
  constexpr absl::Duration kSkewMax = absl::Minutes(1);
  if (!request.has_to_unix_ms() || request.to_unix_ms() < 0 ||
      absl::FromUnixMillis(request.to_unix_ms()) > RealClock().WallNow() + kSkewMax) {
    return absl::InvalidArgumentError("'to_unix_ms' must be a time in the past");
  }
  return Rewinder(call, request, stream).Run();
}

}  // namespace

void AddRewindMethod(Handlers& handlers) { handlers.Add(Rewind); }

}  // namespace ballast::admin
