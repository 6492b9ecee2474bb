// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/buckets/bucket_status.h"

#include <thread>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/time/time.h"
#include "admin/methods/call.h"
#include "admin/methods/replication/destinations.h"
#include "admin/reports/replication_report.h"
#include "admin/standby/entries.h"
#include "admin/standby/progress.h"
#include "client/health/findings.h"
#include "client/public/cancellation.h"
#include "common/env/optional_thread.h"
#include "protos/findings.pb.h"
#include "replication/progress.h"

namespace ballast::admin {
namespace {

void AddLackOfSettings(Call& call, const api::ReplicationStatus& replication,
                       api::GetStatusResponse& response) {
  const auto sends_all = [](const api::CopySource& source) { return source.bucket().empty(); };
  if (absl::c_none_of(replication.sources(), sends_all)) return;
  if (standby::HasEntries(call.client, &call.cancel).value_or(true)) return;
  *response.add_findings() = client::MakeFinding(
      v1::Finding::CODE_COPY_LIMITED, v1::Finding::SEVERITY_NOTICE, {},
      "this copy lacks the source's users, keys and bucket settings, which need its admin API",
      client::Remedy{"see why at the source", "ballast replicate status"});
}

}  // namespace

void RunBriefly(Call& call, absl::Duration timeout, absl::FunctionRef<void(Call&)> run) {
  client::Cancellation limit;
  const client::Cancellation::Hook hook(&call.cancel, [&limit] { limit.Cancel(); });
  std::vector<std::thread> timer;
  const auto expire = [&limit, timeout] {
    limit.WaitFor(timeout);
    limit.Cancel();
  };
  if (!TryStartThread(timer, expire)) return;
  Call brief{call.client, limit, call.timeout, call.controllers};
  run(brief);
  limit.Cancel();
  timer.front().join();
}

void AddBucketStatus(Call& call, absl::Duration timeout, api::GetStatusResponse& response) {
  RunBriefly(call, timeout, [&](Call& brief) {
    AddSnapshotStatus(brief, response).IgnoreError();
    auto replication = s3::MeasureAllProgress(call.client, &brief.cancel);
    if (replication.ok() && replication->has_value()) {
      standby::AddProgress(call.client, "", 0, **replication, &brief.cancel).IgnoreError();
      AddLimitations(brief, **replication);
      AddLackOfSettings(brief, **replication, response);
      AddReplicationStatus(**replication, response);
    }
  });
}

}  // namespace ballast::admin
