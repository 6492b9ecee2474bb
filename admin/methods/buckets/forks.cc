// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/buckets/forks.h"

#include <atomic>
#include <optional>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "admin/methods/buckets/key_history.h"
#include "catalog/buckets/forks.h"
#include "catalog/objects/object_facts.h"
#include "client/object/forks.h"
#include "client/object/versions.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "protos/admin_views.pb.h"

namespace ballast::admin {
namespace {

absl::StatusOr<s3::Bucket> FindFork(s3::Buckets& buckets, const std::string& name) {
  ASSIGN_OR_RETURN(s3::Bucket bucket, buckets.FindCurrent(name));
  if (bucket.fork.empty())
    return absl::FailedPreconditionError(absl::StrCat("the bucket '", name, "' is no fork"));
  return bucket.rules_pending ? buckets.SettleRules(name) : bucket;
}

// A key can only stop inheriting, so one pass finds all that must be copied.
absl::Status DetachFork(Call& call, const api::DetachForkRequest& request,
                        Stream<api::DetachForkResponse> stream) {
  s3::Buckets buckets(call.client);
  ASSIGN_OR_RETURN(const s3::Bucket fork, FindFork(buckets, request.bucket()));
  std::atomic<uint64_t> objects = 0;
  std::atomic<uint64_t> bytes = 0;
  const auto report = [&](bool done) {
    api::DetachForkResponse response;
    response.set_copied_objects(objects);
    response.set_copied_bytes(bytes);
    response.set_done(done);
    return stream(response);
  };
  KeyRestorer workers(call, fork);
  const auto copy_page = [&](const std::vector<v1::ObjectInfo>& page) -> absl::Status {
    const auto copy = [&](size_t i) -> absl::Status {
      ASSIGN_OR_RETURN(const uint64_t generation,
                       client::CopyInherited(call.client, page[i], &call.cancel));
      if (generation == 0) return absl::OkStatus();
      ++objects;
      bytes += s3::PlainSizeOf(page[i]);
      return absl::OkStatus();
    };
    ASSIGN_OR_RETURN(const auto results,
                     workers.PerformAll(page.size(), copy, [&] { return report(false); }));
    for (size_t i = 0; i < page.size(); ++i) {
      if (results[i].ok()) continue;
      return client::Annotate(results[i], absl::StrCat("it is still a fork; cannot copy '",
                                                       PrintableText(page[i].key()), "': "));
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(
      client::Versions(call.client, &call.cancel).ForEachPage(fork.name + "/", copy_page));
  RETURN_IF_ERROR(s3::EndFork(buckets, fork, s3::ForkEnd::kDetached));
  return report(true);
}

}  // namespace

void AddForkMethods(Handlers& handlers) { handlers.Add(DetachFork); }

void DescribeForks(const s3::Bucket& bucket, api::Bucket& message) {
  if (const std::optional<s3::Fork> fork = s3::ForkOf(bucket).value_or(std::nullopt)) {
    api::Fork& own = *message.mutable_fork();
    own.set_name(bucket.name);
    own.set_parent(fork->of.bucket);
    if (fork->of.at_unix_ms != 0) own.set_at_unix_ms(fork->of.at_unix_ms);
    if (!fork->of.snapshot.empty()) own.set_snapshot(fork->of.snapshot);
  }
  for (const s3::Snapshot& one : s3::SnapshotsOf(bucket).value_or(std::vector<s3::Snapshot>())) {
    if (!one.fork.empty()) message.add_forks(one.fork);
  }
}

absl::Status EmptyFork(Call& call, const std::string& name) {
  s3::Buckets buckets(call.client);
  ASSIGN_OR_RETURN(const s3::Bucket fork, FindFork(buckets, name));
  if (!fork.object_lock.empty())
    return absl::FailedPreconditionError("a fork with object lock cannot be removed by force");
  const auto guard = [&](uint64_t epoch_min) { return buckets.Admit(fork, 0, epoch_min); };
  client::Versions versions(call.client, &call.cancel, /*own_entries=*/true);
  RETURN_IF_ERROR(versions.ForEachPage(name + "/", [&](const std::vector<v1::ObjectInfo>& page) {
    std::vector<client::Deletion> deletions;
    for (const v1::ObjectInfo& entry : page) {
      if (!IsWhiteout(entry.is_delete_marker(), entry.modified_unix_ms()))
        deletions.push_back({entry.key(), entry.version_id()});
    }
    absl::c_reverse(deletions);  // so that no earlier version becomes current
    for (const auto& result : versions.DeleteAll(deletions, guard)) {
      if (ReasonOf(result.status()) != v1::REASON_OBJECT_NOT_FOUND)
        RETURN_IF_ERROR(result.status());
    }
    return absl::OkStatus();
  }));
  return s3::EndFork(buckets, fork, s3::ForkEnd::kDeleted);
}

}  // namespace ballast::admin
