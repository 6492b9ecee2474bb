// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "admin/minio/handlers.h"
#include "admin/minio/iam_archive.h"
#include "admin/minio/json_fields.h"
#include "catalog/protocol/uri_coding.h"
#include "client/admin/disk_states.h"
#include "common/base/ip_network.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/cluster/server_place.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_config.pb.h"
#include "protos/admin_identities.pb.h"
#include "protos/admin_s3.pb.h"
#include "s3/observe/request_lines.h"

namespace ballast::admin::minio {
namespace {

constexpr int kQuotedProblemsMax = 5;

bool IsOnline(const api::Server& disk) {
  return disk.status().liveness() == v1::LIVENESS_ALIVE ||
         disk.status().liveness() == v1::LIVENESS_SUSPECT;
}

bool IsHealthy(const api::Server& disk) { return IsOnline(disk) && disk.status().health() == "ok"; }

// All disks form one set of one pool.
Value DriveOf(const api::Server& disk, int index) {
  const v1::ServerStatus& status = disk.status();
  const std::string& name =
      disk.registered().name().empty() ? disk.registered().address() : disk.registered().name();
  return {{"endpoint", name},
          {"path", name},
          {"state", IsHealthy(disk) ? "ok" : "offline"},
          {"uuid", disk.registered().server_id()},
          {"totalspace", status.capacity_bytes()},
          {"usedspace", status.used_bytes() - client::ReclaimableBytes(status)},
          {"availspace", client::AvailableBytes(status)},
          {"pool_index", 0},
          {"set_index", 0},
          {"disk_index", index}};
}

Value MachinesOf(const Exchange& exchange, const api::GetStatusResponse& status,
                 const std::string& version) {
  Value machines = Value::array();
  std::vector<const v1::RegisteredServer*> first_disks;  // of each of `machines`
  for (int index = 0; index < status.servers_size(); ++index) {
    const api::Server& disk = status.servers(index);
    size_t at = 0;
    while (at < first_disks.size() && !OnSameMachine(*first_disks[at], disk.registered())) ++at;
    if (at == first_disks.size()) {
      first_disks.push_back(&disk.registered());
      machines.push_back({{"state", "offline"},
                          {"endpoint", disk.registered().address()},
                          {"version", version},
                          {"poolNumber", 1},
                          {"poolNumbers", {1}}});
    }
    if (IsOnline(disk)) machines[at]["state"] = "online";
    machines[at]["drives"].push_back(DriveOf(disk, index));
  }
  if (machines.size() == 1) {
    machines[0]["endpoint"] = std::string(exchange.host);
    machines[0]["uptime"] = absl::ToInt64Seconds(exchange.uptime);
  }
  Value network = Value::object();
  for (const Value& machine : machines)
    network[machine["endpoint"].get<std::string>()] = machine["state"];
  for (Value& machine : machines) machine["network"] = network;
  return machines;
}

// The member of MinIO's report that lists entries of this kind.
const char* ListNameOf(absl::string_view kind) {
  if (kind == "policy") return "policies";
  if (kind == "group" || kind == "mapping") return "groups";
  return kind == "user" ? "users" : "serviceAccounts";
}

absl::Status ImportRefusal(const api::ImportIdentitiesResponse& response) {
  std::string text = "nothing was imported";
  for (int index = 0; index < std::min(response.problems_size(), kQuotedProblemsMax); ++index) {
    const api::ImportIdentitiesResponse::Entry& entry = response.problems(index);
    absl::StrAppend(&text, "; ", entry.kind(), " '", entry.name(), "': ", entry.problem());
  }
  if (response.problems_size() > kQuotedProblemsMax)
    absl::StrAppend(&text, "; and ", response.problems_size() - kQuotedProblemsMax, " more");
  return s3::MakeError(kInvalidParameter, text);
}

}  // namespace

Body SetBucketQuota(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Value body, exchange.JsonBody());
  Fields fields(body);
  const uint64_t size = fields.Number("size");
  api::SetQuotaRequest request;
  request.set_bucket(exchange.Parameter("bucket"));
  request.set_quota_bytes(size != 0 ? size : fields.Number("quota"));
  const std::string type = fields.Text("quotatype");
  RETURN_IF_ERROR(fields.status());
  if (!type.empty() && type != "hard")
    return s3::MakeError(kInvalidParameter, "'quotatype' must be hard");
  return NoBody(exchange.Do(request, NoSuchBucket()));
}

Body GetBucketQuota(Exchange& exchange) {
  api::GetBucketRequest request;
  request.set_bucket(exchange.Parameter("bucket"));
  ASSIGN_OR_RETURN(const auto bucket, exchange.Call<api::Bucket>(request, NoSuchBucket()));
  Value quota = {{"quota", bucket.quota_bytes()}, {"size", bucket.quota_bytes()}};
  if (bucket.quota_bytes() != 0) quota["quotatype"] = "hard";
  // For `ballast import`, which sends only GET and HEAD to a source.
  if (bucket.has_undo() && !bucket.undo().is_default()) {
    quota["ballast_undo_window_ms"] = bucket.undo().window_ms();
  }
  if (bucket.has_compression()) quota["ballast_compression"] = bucket.compression();
  if (bucket.has_limits()) {
    quota["ballast_requests_per_second"] = bucket.limits().requests_per_second();
    quota["ballast_bytes_per_second"] = bucket.limits().bytes_per_second();
  }
  return TextOf(quota);
}

Body DescribeStore(Exchange& exchange) {
  ASSIGN_OR_RETURN(const auto server, exchange.Call<api::DescribeResponse>(api::DescribeRequest()));
  ASSIGN_OR_RETURN(const auto status,
                   exchange.Call<api::GetStatusResponse>(api::GetStatusRequest()));
  ASSIGN_OR_RETURN(const auto all,
                   exchange.Call<api::ListBucketsResponse>(api::ListBucketsRequest()));
  uint64_t objects = 0;
  uint64_t versions = 0;
  uint64_t markers = 0;
  uint64_t bytes = 0;
  for (const api::Bucket& bucket : all.buckets()) {
    objects += bucket.objects();
    if (bucket.versioning() != "off") versions += bucket.objects() + bucket.noncurrent_versions();
    markers += bucket.delete_markers();
    bytes += bucket.object_bytes() + bucket.noncurrent_bytes();
  }
  const auto online = std::count_if(status.servers().begin(), status.servers().end(), IsHealthy);
  const Value set = {
      {"id", 0},
      {"rawUsage", status.capacity().used_bytes() - status.capacity().reclaimable_bytes()},
      {"rawCapacity", status.capacity().total_bytes()},
      {"usage", bytes},
      {"objectsCount", objects},
      {"versionsCount", versions},
      {"deleteMarkersCount", markers}};
  Value arns = Value::array();
  if (!status.has_outage()) {
    const auto listed = exchange.Call<api::ListWebhooksResponse>(api::ListWebhooksRequest())
                            .value_or(api::ListWebhooksResponse());
    for (const api::Webhook& webhook : listed.webhooks()) {
      if (!webhook.origin().empty()) arns.push_back(webhook.arn());
    }
  }
  return TextOf({{"mode", status.has_outage() ? "offline" : "online"},
                 {"region", exchange.service.router().region()},
                 {"sqsARN", arns},
                 {"deploymentID", status.cluster_id()},
                 {"buckets", {{"count", all.buckets_size()}}},
                 {"objects", {{"count", objects}}},
                 {"versions", {{"count", versions}}},
                 {"deletemarkers", {{"count", markers}}},
                 {"usage", {{"size", bytes}}},
                 {"backend",
                  {{"backendType", "Erasure"},
                   {"onlineDisks", online},
                   {"offlineDisks", status.servers_size() - online},
                   {"standardSCParity", status.capacity().parity_fragments()},
                   {"totalSets", {1}},
                   {"totalDrivesPerSet", {status.servers_size()}}}},
                 {"servers", MachinesOf(exchange, status, server.version())},
                 {"pools", {{"0", {{"0", set}}}}}});
}

Body ExportArchive(Exchange& exchange) {
  ASSIGN_OR_RETURN(const auto identities,
                   exchange.Call<api::Identities>(api::ExportIdentitiesRequest()));
  const absl::Time now = RealClock().WallNow();
  return ZipArchive(ArchiveOfIdentities(identities, exchange.RootUser(), now), now);
}

Body ExportBuckets(Exchange& exchange) {
  constexpr std::pair<const char*, const char*> kFiles[] = {
      {"policy", "policy.json"},       {"notification", "notification.xml"},
      {"lifecycle", "lifecycle.xml"},  {"encryption", "bucket-encryption.xml"},
      {"tagging", "tagging.xml"},      {"object-lock", "object-lock.xml"},
      {"versioning", "versioning.xml"}};
  api::ListBucketsRequest list;
  list.set_bucket(std::string(absl::StripSuffix(exchange.Parameter("bucket"), "/")));
  ASSIGN_OR_RETURN(const auto listed,
                   exchange.Call<api::ListBucketsResponse>(list, NoSuchBucket()));
  ArchiveFiles files;
  for (const api::Bucket& bucket : listed.buckets()) {
    // MinIO creates a bucket for any file, so each has this one.
    files[bucket.name() + "/quota.json"] =
        TextOf(bucket.quota_bytes() == 0 ? Value{{"quota", 0}}
                                         : Value{{"quota", bucket.quota_bytes()},
                                                 {"size", bucket.quota_bytes()},
                                                 {"quotatype", "hard"}});
    for (const auto& [setting, file] : kFiles) {
      if (absl::string_view(setting) == "versioning" && bucket.versioning() == "off") continue;
      api::GetBucketSettingRequest get;
      get.set_bucket(bucket.name());
      get.set_setting(setting);
      ASSIGN_OR_RETURN(const auto stored, exchange.Call<api::BucketSetting>(get));
      if (!stored.document().empty())
        files[absl::StrCat(bucket.name(), "/", file)] = stored.document();
    }
  }
  return ZipFiles(files, RealClock().WallNow());
}

Body ImportArchive(Exchange& exchange) {
  // Admission knows only the compressed size.
  static std::mutex one_at_a_time;
  const std::lock_guard<std::mutex> lock(one_at_a_time);
  ASSIGN_OR_RETURN(const ArchiveFiles files, UnzipUploadedArchive(exchange.body));
  ASSIGN_OR_RETURN(
      ArchiveIdentities read,
      IdentitiesOfArchive(files, exchange.reach == Reach::kStore ? exchange.RootUser() : ""));
  api::ImportIdentitiesRequest request;
  *request.mutable_identities() = std::move(read.identities);
  ASSIGN_OR_RETURN(const auto response, exchange.Call<api::ImportIdentitiesResponse>(request));
  if (!response.problems().empty()) return ImportRefusal(response);
  Value report = {{"added", Value::object()}, {"skipped", Value::object()}};
  for (const auto* entries : {&response.created(), &response.updated()}) {
    for (const auto& entry : *entries)
      report["added"][ListNameOf(entry.kind())].push_back(entry.name());
  }
  for (const Omission& one : read.omissions) {
    report["skipped"][ListNameOf(one.kind)].push_back(
        absl::StrCat(one.name, " (", one.reason, ")"));
  }
  return TextOf(report);
}

Body DescribeUsage(Exchange& exchange) {
  ASSIGN_OR_RETURN(const auto all,
                   exchange.Call<api::ListBucketsResponse>(api::ListBucketsRequest()));
  Value buckets = Value::object();
  for (const api::Bucket& bucket : all.buckets()) {
    const uint64_t versions =
        bucket.objects() + bucket.noncurrent_versions() + bucket.delete_markers();
    buckets[bucket.name()] = {{"size", bucket.object_bytes() + bucket.noncurrent_bytes()},
                              {"objectsCount", bucket.objects()},
                              {"versionsCount", bucket.versioning() == "off" ? 0 : versions},
                              {"deleteMarkersCount", bucket.delete_markers()}};
  }
  const auto sum = [&buckets](const char* name) {
    uint64_t total = 0;
    for (const Value& bucket : buckets) total += bucket[name].get<uint64_t>();
    return total;
  };
  return TextOf({{"lastUpdate", TimeText(absl::ToUnixMillis(RealClock().WallNow()))},
                 {"objectsTotalSize", sum("size")},
                 {"objectsCount", sum("objectsCount")},
                 {"versionsCount", sum("versionsCount")},
                 {"deleteMarkersCount", sum("deleteMarkersCount")},
                 {"bucketsCount", all.buckets_size()},
                 {"bucketsUsageInfo", buckets}});
}

// `mc admin trace` and `mc admin logs`.

namespace {

constexpr int kStorageTraceType = 2;
constexpr int kS3TraceType = 4;

// Null is a keepalive.
absl::Status SendStreamed(s3::Response& response, const Value& value) {
  if (!response.begun()) {
    response.AddHeader("Content-Type", "text/event-stream");
    response.AddHeader("X-Accel-Buffering", "no");  // for nginx
    response.MarkInterruptible();
    RETURN_IF_ERROR(response.BeginUnsized(200));
  }
  return response.Write(value.is_null() ? " " : TextOf(value) + "\n");
}

Body RelayStream(Exchange& exchange, const Message& request,
                 absl::FunctionRef<Value(const Message&)> translate) {
  RETURN_IF_ERROR(exchange.Run(request, [&](const Message& response) {
    return SendStreamed(*exchange.reply, translate(response));
  }));
  return std::string();
}

// mc discards the body of a refused trace, but prints an entry that is no request.
Value TraceNotice(const Exchange& exchange, const std::string& text) {
  return {{"type", kStorageTraceType},
          {"nodename", std::string(exchange.host)},
          {"funcname", "ballast"},
          {"error", text}};
}

Value TraceEntry(const Exchange& exchange, const api::TraceResponse& line) {
  if (line.event() == "lines_lost")
    return TraceNotice(exchange, absl::StrCat(line.count(), " requests are not shown"));
  if (line.event() != "request" || line.operation() == "Health") return nullptr;
  const std::string path =
      s3::UriEncode(absl::StrCat("/", line.bucket(), line.bucket().empty() ? "" : "/", line.key()),
                    s3::Slash::kKept);
  Value entry = {{"type", kS3TraceType},
                 {"nodename", std::string(exchange.host)},
                 {"funcname", (line.origin() == "api" ? "admin." : "s3.") +
                                  s3::MinioOperationName(line.operation())},
                 {"time", line.time()},
                 {"path", path},
                 {"dur", line.duration_us() * 1000},
                 {"bytes", line.received_bytes() + line.sent_bytes()}};
  Value& http = entry["http"];
  http["request"] = {{"time", line.time()},
                     {"proto", "HTTP/1.1"},
                     {"method", line.method()},
                     {"path", path},
                     {"client", std::string(HostOfAddress(line.peer()))}};
  http["request"]["headers"]["User-Agent"].push_back(PrintableText(line.user_agent()));
  http["response"] = {{"time", line.time()}, {"statuscode", line.status()}};
  http["response"]["headers"]["X-Amz-Request-Id"].push_back(line.id());
  http["stats"] = {{"inputbytes", line.received_bytes()}, {"outputbytes", line.sent_bytes()}};
  return entry;
}

}  // namespace

Body StreamTrace(Exchange& exchange) {
  if (exchange.Parameter("s3") == "false" && exchange.Parameter("all") != "true") {
    RETURN_IF_ERROR(SendStreamed(
        *exchange.reply,
        TraceNotice(exchange, "Ballast traces only requests; use --call s3, or 'ballast status'")));
    RETURN_IF_ERROR(exchange.reply->End());
    return std::string();
  }
  const std::string text = absl::StrReplaceAll(exchange.Parameter("threshold"), {{"\u00b5", "u"}});
  absl::Duration threshold;
  if (!text.empty() && (text[0] == '-' || !absl::ParseDuration(text, &threshold)))
    return s3::MakeError(kInvalidParameter, "'threshold' must be a duration");
  api::TraceRequest request;
  request.set_errors(exchange.Parameter("err") == "true");
  request.set_slower_than_ms(absl::ToInt64Milliseconds(threshold));
  return RelayStream(exchange, request, [&exchange](const Message& line) {
    return TraceEntry(exchange, static_cast<const api::TraceResponse&>(line));
  });
}

Body StreamLog(Exchange& exchange) {
  if (const std::string node = exchange.Parameter("node"); !node.empty() && node != exchange.host) {
    return s3::MakeError(
        kInvalidParameter,
        "each machine serves only its own log; use an alias with that machine's address");
  }
  api::FollowLogRequest request;
  if (uint32_t last = 0; absl::SimpleAtoi(exchange.Parameter("limit"), &last))
    request.set_last(last);
  return RelayStream(exchange, request, [&exchange](const Message& message) -> Value {
    const auto& line = static_cast<const api::FollowLogResponse&>(message);
    if (line.time().empty()) return nullptr;
    return {{"deploymentid", line.cluster_id()},
            {"level", line.level()},
            {"errKind", line.level()},
            {"time", line.time()},
            {"message", line.text()},
            {"node", std::string(exchange.host)}};
  });
}

}  // namespace ballast::admin::minio
