// SPDX-License-Identifier: Apache-2.0
#include "absl/algorithm/container.h"
#include "admin/methods/call.h"

#include <algorithm>
#include <future>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "admin/message_json.h"
#include "admin/methods/cluster/methods.h"
#include "admin/methods/replication/destinations.h"
#include "admin/reports/cluster_reports.h"
#include "admin/reports/replication_report.h"
#include "admin/standby/entries.h"
#include "admin/standby/progress.h"
#include "admin/switchover/state.h"
#include "admin/views.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/expiry_clock.h"
#include "catalog/config/destinations.h"
#include "catalog/identity/session_epoch.h"
#include "catalog/keys/auto_encryption.h"
#include "catalog/records/job_reports.h"
#include "catalog/records/storage.h"
#include "catalog/records/unreadable_records.h"
#include "catalog/records/write_fence.h"
#include "client/admin/member_status.h"
#include "client/admin/redundancy.h"
#include "client/backup/save.h"
#include "client/health/capacity.h"
#include "client/health/findings.h"
#include "client/master/grpc_master_api.h"
#include "client/public/cancellation.h"
#include "client/public/cluster_status.h"
#include "client/public/options.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "common/env/optional_thread.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/unary_call.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_machines.pb.h"
#include "protos/admin_s3.pb.h"
#include "protos/admin_service.pb.h"
#include "protos/findings.pb.h"
#include "protos/shardctl_service.pb.h"
#include "protos/versions.pb.h"
#include "replication/progress.h"
#include "s3/api/options.h"
#include "s3/http/own_certificate.h"
#include "s3/observe/tracer.h"

namespace ballast::admin {
namespace {

// Returns the totals of the groups that report them. It also takes the store's own records, such as
// buckets and users, out of the members' object counts.
std::vector<v1::UsageTotals> CollectUsage(Call& call, client::ClusterStatus& status) {
  std::vector<v1::UsageTotals> totals;
  v1::GetUsageRequest request;
  request.set_with_totals(true);
  request.add_buckets(std::string(BucketOfKey(kReservedPrefix)));
  const auto ask = [&](uint32_t group) {
    return call.client.metadata().Ask<v1::GetUsageResponse>(
        GroupId(group), request, {&call.cancel, client::RetryLimits{.total = absl::Seconds(2)}});
  };
  std::map<uint32_t, std::future<absl::StatusOr<v1::GetUsageResponse>>> asked;
  for (const absl::Span<const client::MemberStatus> group : client::ByGroup(status.members)) {
    if (client::LeaderOf(group) == nullptr) continue;
    const uint32_t id = group.front().group;
    asked[id] = std::async(std::launch::async | std::launch::deferred, ask, id);
  }
  std::map<uint32_t, uint64_t> records;
  for (auto& [group, pending] : asked) {
    const auto response = pending.get();
    if (response.ok() && response->usage_size() == 1) {
      records[group] = response->usage(0).objects();
      if (response->has_totals()) totals.push_back(response->totals());
    }
  }
  for (client::MemberStatus& member : status.members) {
    if (!member.status.ok()) continue;
    const uint64_t all = member.status->object_count();
    member.status->set_object_count(all - std::min(all, records[member.group]));
  }
  return totals;
}

void AddBucketCount(Call& call, api::GetStatusResponse& status) {
  const absl::StatusOr<uint64_t> count = s3::Buckets(call.client, &call.cancel).Count();
  if (count.ok()) status.mutable_space()->set_buckets(*count);
}

absl::StatusOr<api::ResetRecordResponse> ResetRecord(Call& call,
                                                     const api::ResetRecordRequest& request) {
  api::ResetRecordResponse response;
  ASSIGN_OR_RETURN(*response.mutable_outcome(), s3::ResetRecord(call.client, request.key()));
  return response;
}

absl::StatusOr<api::ClockState> GetClock(Call& call, const api::GetClockRequest&) {
  return s3::ReadClockState(call.client, &call.cancel);
}

absl::StatusOr<api::ClockState> ConfirmClock(Call& call, const api::ConfirmClockRequest& request) {
  return s3::ConfirmClock(call.client, request.unix_ms(), &call.cancel);
}

absl::StatusOr<api::ConfirmCopyResponse> ConfirmCopy(Call& call, const api::ConfirmCopyRequest&) {
  ASSIGN_OR_RETURN(const bool unconfirmed, s3::NeedsConfirmation(call.client, &call.cancel));
  // The original may have sent changes that this store lacks.
  if (unconfirmed) RETURN_IF_ERROR(s3::SuspectAllCopies(call.client, &call.cancel));
  ASSIGN_OR_RETURN(const bool was_unconfirmed, client::ConfirmCopy(call.client));
  if (s3::runs_on_unrecorded_copy) {
    return absl::UnavailableError("the store has yet to record that it is a copy; free some space");
  }
  api::ConfirmCopyResponse response;
  response.set_was_unconfirmed(was_unconfirmed);
  return response;
}

absl::StatusOr<api::DescribeResponse> Describe(Call& call, const api::DescribeRequest&) {
  api::DescribeResponse response;
  response.set_version(VersionText());
  response.set_cluster_id(call.cluster_id());
  if (call.endpoint == nullptr || call.endpoint->url_without_port.empty()) return response;
  response.set_s3_url(absl::StrCat(call.endpoint->url_without_port, ":", call.s3_port));
  if (const auto& tls = call.endpoint->http.tls; tls.has_value() && tls->own != nullptr) {
    ASSIGN_OR_RETURN(const security::Credentials own, tls->own->Current(tls->own_names));
    response.set_https_authority(own.authority);
  }
  return response;
}

// Asks each machine, because only the members of groups have reported.
void AddReleases(Call& call, const std::vector<v1::Node>& nodes, api::GetStatusResponse& part) {
  constexpr absl::Duration kReleaseTimeout = absl::Seconds(1);
  constexpr size_t kMachinesAtOnce = 32;
  std::vector<absl::StatusOr<api::DescribeResponse>> responses(nodes.size());
  const auto ask = [&](size_t i) {
    if (nodes[i].state() == v1::NODE_STATE_REMOVED) return;
    responses[i] =
        CallServer<api::DescribeResponse>(*MakeChannel(nodes[i].address()), call.cluster_id(),
                                          api::DescribeRequest(), kReleaseTimeout);
  };
  RunInParallel(nodes.size(), ask, kMachinesAtOnce);
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (nodes[i].state() == v1::NODE_STATE_REMOVED) continue;
    api::GetStatusResponse::Release& release = *part.add_releases();
    release.set_machine(nodes[i].name());
    if (responses[i].ok())
      release.set_release(std::string(absl::StripPrefix(responses[i]->version(), "ballast ")));
  }
}

using StatusPart = std::future<api::GetStatusResponse>;

// Runs add(call, response) on an empty response, in another thread if one can be started.
template <typename Add>
StatusPart StartStatusPart(Call& call, const Add& add) {
  return std::async(std::launch::async | std::launch::deferred, [&call, add] {
    api::GetStatusResponse part;
    add(call, part);
    return part;
  });
}

void MergeStatusParts(std::vector<StatusPart>& parts, api::GetStatusResponse& response) {
  for (StatusPart& part : parts) response.MergeFrom(part.get());
  SortFindings(response);
}

template <typename Add>
StatusPart StartBriefPart(Call& call, absl::Duration timeout, Add add) {
  return StartStatusPart(call, [timeout, add](Call& own, api::GetStatusResponse& part) {
    RunBriefly(own, timeout, [&](Call& brief) { add(brief, part); });
  });
}

std::vector<StatusPart> StartRecordChecks(Call& call) {
  std::vector<StatusPart> parts;
  const auto start = [&](absl::Duration timeout, auto find) {
    const auto add = [find](Call& brief, api::GetStatusResponse& part) {
      for (const v1::Finding& one : find(brief.client, &brief.cancel)) AddStatusWarning(one, part);
    };
    parts.push_back(StartBriefPart(call, timeout, add));
  };
  start(absl::Seconds(5), [](client::Client& client, client::Cancellation* cancel) {
    return FindEventBacklogs(client, {cancel, std::nullopt});
  });
  start(absl::Seconds(2), s3::FindFailingEndpointJobs);
  start(absl::Seconds(2), s3::FindPlaintextInEncryptedBuckets);
  start(absl::Seconds(5), s3::FindExpiryDelay);
  start(absl::Seconds(5), s3::FindUnconfirmedCopy);
  parts.push_back(StartBriefPart(call, absl::Seconds(5), AddSealingKeyStatus));
  start(absl::Seconds(5), s3::FindUnreadableRecords);
  return parts;
}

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

void AddFenceNotice(Call& call, api::GetStatusResponse& status) {
  const absl::StatusOr<v1::WriteFence> fence = client::ReadWriteFence(call.client, &call.cancel);
  if (!fence.ok() || fence->state() != v1::WriteFence::STATE_MOVED) return;
  *status.add_findings() = client::MakeFinding(
      v1::Finding::CODE_COPY_LIMITED, v1::Finding::SEVERITY_NOTICE, {},
      "the replicated buckets have moved, and this store refuses writes to them; write to " +
          (fence->other_store().empty() ? "the other store" : fence->other_store()));
}

// Each call waits its turn at a busy master, so independent parts run at the same time.
absl::StatusOr<api::GetStatusResponse> GetStatus(Call& call, const api::GetStatusRequest& request) {
  ASSIGN_OR_RETURN(client::ClusterStatus status, call.client.Status(&call.cancel));
  if (call.is_brief) {
    const auto groups = client::GetMaintenance(call.client, status, &call.cancel);
    api::GetStatusResponse response = StatusResponse(status, groups, nullptr);
    *response.mutable_capacity() = client::MeasureCapacity(status, groups);
    return response;
  }
  const bool serves = client::CheckServing(status).ok();
  std::vector<StatusPart> parts;
  if (serves) {
    parts.push_back(StartBriefPart(call, absl::Seconds(5), AddBucketCount));
    parts.push_back(StartStatusPart(call, [](Call& own, api::GetStatusResponse& part) {
      AddBucketStatus(own, absl::Seconds(10), part);
    }));
    parts.push_back(StartBriefPart(call, absl::Seconds(5), [](Call& brief, auto& part) {
      switchover::AddSwitchFindings(brief, part);
      AddFenceNotice(brief, part);
    }));
  }
  if (status.controller.ok()) parts.push_back(StartStatusPart(call, AddRotationStatus));
  if (request.with_releases() && status.nodes.size() > 1) {
    parts.push_back(
        StartStatusPart(call, [nodes = status.nodes](Call& own, api::GetStatusResponse& part) {
          AddReleases(own, nodes, part);
        }));
  }
  // Until the disks have reported, an intact record may be unreadable.
  const bool reported =
      std::ranges::none_of(status.members, [](const client::MemberStatus& member) {
        return member.status.ok() && member.status->shards_unsettled() > 0;
      });
  const bool may_check = status.controller.ok() && serves;
  client::Cancellation stop_checks;
  const client::Cancellation::Hook hook(&call.cancel, [&stop_checks] { stop_checks.Cancel(); });
  Call checking{call.client, stop_checks, call.timeout, call.controllers};
  std::vector<StatusPart> checks;
  if (may_check && reported) checks = StartRecordChecks(checking);

  const std::vector<v1::UsageTotals> totals = CollectUsage(call, status);
  const auto groups = client::GetMaintenance(call.client, status, &call.cancel);
  const client::Redundancy redundancy =
      client::GetRedundancy(call.client, status, groups, &call.cancel);
  if (!redundancy.known) stop_checks.Cancel();
  if (may_check && !reported && redundancy.known) checks = StartRecordChecks(checking);
  api::GetStatusResponse response = StatusResponse(status, groups, &redundancy);
  if (status.controller.ok() && !status.nodes.empty()) {
    AddMasterGroups(call, response).IgnoreError();
  }
  MergeStatusParts(parts, response);
  if (redundancy.known) MergeStatusParts(checks, response);
  uint64_t quarantined_bytes = 0;
  for (const api::GroupMaintenance& group : response.maintenance()) {
    quarantined_bytes += group.state().repair().quarantined_bytes();
  }
  if (const auto space = AccountSpace(status, totals, quarantined_bytes)) {
    response.mutable_space()->MergeFrom(*space);
  } else {
    response.clear_space();
  }
  return response;
}

absl::StatusOr<v1::Settings> GetSettings(Call& call, const api::GetSettingsRequest&) {
  ASSIGN_OR_RETURN(const auto response, call.AskController<v1::WatchResponse>(v1::WatchRequest()));
  return response.registry().settings();
}

absl::StatusOr<v1::Settings> UpdateSettings(Call& call, const v1::UpdateSettingsRequest& request) {
  ASSIGN_OR_RETURN(const auto response, call.client.controller().UpdateSettings(request));
  return response.settings();
}

absl::Status Backup(Call& call, const api::BackupRequest&, Stream<api::BackupResponse> stream) {
  // A backup that lacks a record is better than none.
  client::MigrateRecords(call.client, &call.cancel).IgnoreError();
  backup::SaveOptions options;
  options.controllers = call.controllers;
  options.timeout = call.timeout;
  options.cancel = &call.cancel;
  options.on_waiting = call.client.metadata().environment().on_waiting;
  const auto send = [&](uint64_t offset, absl::string_view bytes) {
    api::BackupResponse piece;
    piece.set_offset_bytes(offset);
    piece.set_data(std::string(bytes));
    piece.set_crc32c(ComputeCrc32c(bytes).value);
    return stream(piece);
  };
  ASSIGN_OR_RETURN(
      const backup::SavedBackup saved,
      backup::SendBackup(*client::MakeGrpcMasterApi(call.cluster_id(), call.dial), options, send));
  api::BackupResponse last;
  last.set_size_bytes(saved.size_bytes);
  last.set_cluster_id(saved.header.cluster_id());
  last.set_shard_count(saved.header.shard_count());
  last.set_created_unix_ms(saved.header.created_unix_ms());
  *last.mutable_sealing_key_ids() = saved.header.sealing_key_ids();
  return stream(last);
}

absl::Status Trace(Call& call, const api::TraceRequest& request,
                   Stream<api::TraceResponse> stream) {
  if (call.tracer == nullptr) return absl::UnimplementedError("only an S3 endpoint can be traced");
  if (request.all_nodes()) return FollowAllNodes(call, request, stream);
  const s3::TraceFilter filter{
      request.bucket(), request.prefix(), request.errors(),
      absl::Milliseconds(1) * static_cast<double>(request.slower_than_ms())};
  ASSIGN_OR_RETURN(const auto subscription, call.tracer->Subscribe(filter, request.recent()));
  absl::Status status = absl::UnavailableError("the endpoint is stopping");
  call.tracer->Follow(subscription, [&](absl::string_view lines) {
    for (const absl::string_view line : absl::StrSplit(lines, '\n', absl::SkipEmpty())) {
      api::TraceResponse event;
      const auto json = ParseJson(line);
      if (!json.ok() || !FromJson(*json, UnknownFields::kIgnore, event).ok()) continue;
      if (absl::Status sent = stream(event); !sent.ok()) {
        status = std::move(sent);
        return false;
      }
    }
    return !call.cancel.cancelled();
  });
  return status;
}

}  // namespace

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

void AddStatusMethods(Handlers& handlers) {
  handlers.Add(Describe, GetStatus, GetSettings, UpdateSettings, Backup, ResetRecord, GetClock,
               ConfirmClock, ConfirmCopy, Trace);
}

}  // namespace ballast::admin
