// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/key_restorer.h"

#include <algorithm>
#include <atomic>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/object/history.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/optional_thread.h"
#include "common/types/buckets.h"
#include "common/types/error.h"
#include "gateway/s3/model/object_attributes.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/stored_access.h"
#include "gateway/s3/model/version_ids.h"
#include "gateway/s3/policy/grants.h"
#include "protos/history.pb.h"

namespace ballast::admin {
namespace {

constexpr size_t kRestoreThreads = 8;
constexpr absl::Duration kRestoreProgressInterval = absl::Seconds(2);

}  // namespace

KeyRestorer::KeyRestorer(Call& call, s3::Bucket bucket)
    : call_(call),
      bucket_(std::move(bucket)),
      blocks_public_acls_(s3::ParseAccess(bucket_).block.block_acls),
      buckets_(call.client),
      next_progress_(RealClock().SteadyNow() + kRestoreProgressInterval) {}

client::WriteGuard KeyRestorer::Guard() {
  return [this](uint64_t epoch_min) {
    return buckets_.Admit(bucket_, /*begun_unix_ms=*/0, epoch_min);
  };
}

absl::Status KeyRestorer::CheckAcl(const v1::ObjectInfo& entry) const {
  if (!blocks_public_acls_) return absl::OkStatus();
  const auto grants = s3::iam::DecodeGrants(
      s3::AccessEntry(bucket_.promoted, entry, s3::kObjectGrantsName, s3::kSentGrantsName));
  if (!grants.has_value() || !s3::iam::HasPublicGrant(*grants)) return absl::OkStatus();
  return absl::PermissionDeniedError(
      bucket_.versioning.empty()
          ? "it had a public ACL and the bucket has BlockPublicAcls; use IgnorePublicAcls instead "
            "to restore it"
          : absl::StrCat("version ", s3::VersionIdOf(entry),
                         " has a public ACL and the bucket has BlockPublicAcls; make that version "
                         "private first"));
}

absl::Status KeyRestorer::Copy(const v1::ObjectInfo& version, uint64_t current) {
  client::PutOptions put;
  put.if_generation_match = current;
  put.replicas = version.explicit_replicas() ? version.wanted_replicas() : 0;
  put.cancel = &call_.cancel;
  put.guard = Guard();
  put.may_compress = !s3::IsEncrypted(version);
  for (const v1::UserMetadata& entry : version.metadata()) {
    if (s3::AttributeOf(entry.name()).PassesAsIs(s3::ObjectPath::kUndo))
      put.metadata.emplace_back(entry.name(), entry.value());
  }
  ASSIGN_OR_RETURN(const auto source, call_.client.OpenSource(version, {}, &call_.cancel));
  return call_.client.Put(version.key(), *source, put).status();
}

absl::StatusOr<uint64_t> KeyRestorer::Restore(const v1::ObjectInfo& deleted, uint64_t current) {
  v1::RestoreDeletedRequest request;
  request.set_key(deleted.key());
  request.set_generation(deleted.generation());
  request.mutable_precondition()->set_if_generation_match(current);
  const auto response = client::History(call_.client, &call_.cancel).Restore(request, Guard());
  if (ReasonOf(response.status()) == v1::REASON_OBJECT_NOT_FOUND) {
    return absl::NotFoundError(absl::StrCat(response.status().message(), "; left unchanged"));
  }
  RETURN_IF_ERROR(response.status());
  return response->generation();
}

absl::Status KeyRestorer::Delete(const std::string& key, uint64_t current) {
  return client::Versions(call_.client, &call_.cancel)
      .Delete({.key = key, .if_generation_match = current}, Guard())
      .status();
}

absl::Status KeyRestorer::RemoveMarker(const v1::ObjectInfo& marker) {
  return client::Versions(call_.client, &call_.cancel)
      .Delete({.key = marker.key(),
               .version_id = marker.version_id(),
               .if_generation_match = marker.generation()},
              Guard())
      .status();
}

absl::StatusOr<std::vector<absl::Status>> KeyRestorer::PerformAll(
    size_t count, absl::FunctionRef<absl::Status(size_t)> perform,
    absl::FunctionRef<absl::Status()> progress) {
  std::vector<absl::Status> results(count);
  absl::Status reported;
  std::atomic<size_t> next = 0;
  const auto work = [&](bool reports) {
    for (size_t i = next++; i < count && !call_.cancel.cancelled(); i = next++) {
      results[i] = perform(i);
      if (!reports || RealClock().SteadyNow() < next_progress_) continue;
      next_progress_ = RealClock().SteadyNow() + kRestoreProgressInterval;
      reported.Update(progress());
    }
  };
  std::vector<std::thread> threads;
  while (threads.size() + 1 < std::min(kRestoreThreads, count) &&
         TryStartThread(threads, [&work] { work(false); })) {
  }
  work(true);
  for (std::thread& thread : threads) thread.join();
  if (call_.cancel.cancelled())
    return absl::CancelledError("interrupted; run it again with the same time to continue");
  RETURN_IF_ERROR(reported);
  return results;
}

}  // namespace ballast::admin
