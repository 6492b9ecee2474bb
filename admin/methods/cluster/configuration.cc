// SPDX-License-Identifier: Apache-2.0
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/support/sync_stream.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "admin/methods/call.h"
#include "admin/methods/cluster/methods.h"
#include "admin/methods/integrations/methods.h"
#include "catalog/config/minio_config.h"
#include "catalog/records/records.h"
#include "client/health/protection.h"
#include "common/base/printable.h"
#include "common/base/uuid.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/status_bridge.h"
#include "protos/admin_config.pb.h"
#include "protos/cluster_service.pb.h"
#include "s3/config/config_watch.h"
#include "s3/observe/recent_log.h"

namespace ballast::admin {
namespace {

constexpr absl::Duration kLogPoll = absl::Milliseconds(200);
constexpr int kLogPollsPerKeepalive = 10;

const config::Process& ProcessOf(const Call& call) {
  static const auto* const kNone = new config::Process;
  return call.configuration == nullptr ? *kNone : call.configuration->process();
}

// The two settings that other records hold.
absl::StatusOr<config::Settings> ReadStoreSwitches(Call& call) {
  config::Settings settings;
  ASSIGN_OR_RETURN(const v1::WatchResponse known,
                   call.client.controller().Watch(v1::WatchRequest()));
  if (known.registry().settings().compression() == v1::COMPRESSION_ON)
    settings["compression"]["enable"] = "on";
  const auto root = client::Records(call.client, "start").Read("root_access");
  if (absl::IsNotFound(root.status())) return settings;
  if (!client::IsUnreadableRecord(root.status())) RETURN_IF_ERROR(root.status());
  const auto record = nlohmann::json::parse(root.ok() ? root->text : "", nullptr, false);
  if (record.contains("state") && record["state"] != "on") settings["api"]["root_access"] = "off";
  return settings;
}

bool IsSwitchedOn(const config::Settings& settings, const char* entry, const char* key) {
  return config::ParseSwitch(config::ValueOf(settings, entry, key)).value_or(false);
}

absl::StatusOr<api::ShowConfigResponse> ShowConfig(Call& call,
                                                   const api::ShowConfigRequest& request) {
  ASSIGN_OR_RETURN(const config::Stored stored, config::Read(call.client));
  ASSIGN_OR_RETURN(const config::Settings switches, ReadStoreSwitches(call));
  const config::Settings variables = VariablesOf(call, stored);
  const std::string subsystem = request.entry().substr(0, request.entry().find(':'));
  for (const auto& entry : config::Overlay(stored.settings, variables)) {
    if (subsystem.empty() || config::IsEntryOf(entry.first, subsystem))
      RETURN_IF_ERROR(CheckEntryAction(call, entry.first));
  }
  api::ShowConfigResponse response;
  ASSIGN_OR_RETURN(*response.mutable_text(),
                   config::FormatLines(config::Overlay(stored.settings, switches), variables,
                                       request.entry(), request.with_secrets()));
  return response;
}

absl::Status CheckRootAccessChange(const Call& call, bool on) {
  RETURN_IF_ERROR(CheckConfigAction(call, "api root_access", "admin:ConfigureRootAccess"));
  const config::Process& process = ProcessOf(call);
  if (process.set_root_access == nullptr)
    return absl::FailedPreconditionError("change root_access at the S3 port of a ballastd");
  config::Settings variables = process.variables;
  if (config::ParseSwitch(variables["api"]["root_access"]).value_or(on) == on)
    return absl::OkStatus();
  return absl::FailedPreconditionError("MINIO_API_ROOT_ACCESS takes precedence over root_access");
}

// An import only warns of a failed test, since it may restore a store before its services. Scripts set
// webhooks before they start the receivers, so those are not tested.
absl::StatusOr<api::ChangeConfigResponse> CheckLinesChange(Call& call,
                                                           const api::ChangeConfigRequest& request,
                                                           const config::Settings& before,
                                                           const config::Stored& after) {
  const config::Settings given =
      config::SetLines({}, request.all_lines() + request.set_lines()).value_or(config::Settings());
  ASSIGN_OR_RETURN(auto response, CheckConfigChange(call, before, after, given));
  for (const std::string& entry : response.changed()) {
    if (!config::IsIntegration(entry) || config::IsEntryOf(entry, config::kEventWebhook) ||
        !after.settings.contains(entry) || !config::IsInUse(after.Effective(), entry)) {
      continue;
    }
    const absl::Status probed = ProbeEntry(call, after, entry, /*dry_run=*/false).status();
    if (probed.ok()) continue;
    if (!request.has_all_lines()) return FailedConnectionTest(entry, probed);
    response.add_warnings(std::string(FailedConnectionTest(entry, probed).message()));
  }
  RETURN_IF_ERROR(CheckKeysStayReadable(call, before, after));
  for (const std::string& line : config::Classify(after.settings).not_carried)
    response.add_warnings("without effect: " + line);
  return response;
}

absl::StatusOr<api::ChangeConfigResponse> ChangeConfig(Call& call,
                                                       const api::ChangeConfigRequest& request) {
  ASSIGN_OR_RETURN(const config::Settings switches, ReadStoreSwitches(call));
  const bool replaces = request.has_all_lines();
  if (replaces && !config::Read(call.client).ok()) {  // it may remove any entry
    for (const config::Subsystem& row : config::Subsystems())
      RETURN_IF_ERROR(CheckEntryAction(call, std::string(row.name)));
  }
  const std::string& lines = replaces ? request.all_lines() : request.set_lines();
  api::ChangeConfigResponse response;
  bool compresses = false;
  bool root = true;
  bool changes_root = false;
  const auto change = [&](config::Stored& stored) -> absl::Status {
    const config::Settings before = config::Overlay(stored.settings, switches);
    ASSIGN_OR_RETURN(stored.settings, request.has_reset_lines()
                                          ? config::ResetLines(before, request.reset_lines())
                                          : config::SetLines(replaces ? switches : before, lines));
    ASSIGN_OR_RETURN(response, CheckLinesChange(call, request, before, stored));
    compresses = IsSwitchedOn(stored.settings, "compression", "enable");
    root = IsSwitchedOn(stored.settings, "api", "root_access");
    // A repeated "off" completes an interrupted one, and undoes `ballast key enable`.
    changes_root = root != IsSwitchedOn(switches, "api", "root_access") ||
                   (!root && absl::StrContains(request.set_lines(), "root_access="));
    return changes_root ? CheckRootAccessChange(call, root) : absl::OkStatus();
  };
  using enum config::IfUnreadable;
  RETURN_IF_ERROR(config::Change(call.client, replaces ? kReplace : kFail, change));
  RETURN_IF_ERROR(PublishConfigChange(call, response));
  if (compresses != IsSwitchedOn(switches, "compression", "enable"))
    RETURN_IF_ERROR(client::SetCompression(call.client, compresses));
  if (changes_root) RETURN_IF_ERROR(ProcessOf(call).set_root_access(root));
  return response;
}

absl::StatusOr<api::RestartNodesResponse> RestartNodes(Call& call,
                                                       const api::RestartNodesRequest& request) {
  if (ProcessOf(call).restart == nullptr) {
    return absl::FailedPreconditionError(
        "only ballastd restarts itself; restart this program with its service manager");
  }
  RETURN_IF_ERROR(ProcessOf(call).restart(/*dry_run=*/true));
  if (request.dry_run()) return api::RestartNodesResponse();
  RETURN_IF_ERROR(
      config::Change(call.client, config::IfUnreadable::kFail, [](config::Stored& stored) {
        stored.restart_id = absl::StrCat(MakeSeed());
        return absl::OkStatus();
      }));
  // A stop waits for HTTP responses. A gRPC caller gets its response before the next poll.
  if (!call.grant.role.has_value()) RETURN_IF_ERROR(ProcessOf(call).restart(/*dry_run=*/false));
  return api::RestartNodesResponse();
}

absl::Status FollowLog(Call& call, const api::FollowLogRequest& request,
                       Stream<api::FollowLogResponse> stream) {
  if (request.all_nodes()) return FollowAllNodes(call, request, stream);
  uint64_t position = 0;
  for (uint64_t polls = 0; polls == 0 || !call.cancel.WaitFor(kLogPoll); ++polls) {
    std::vector<s3::RecentLine> lines = s3::ReadRecentLog(position);
    if (polls == 0 && request.last() != 0 && lines.size() > request.last())
      lines.erase(lines.begin(), lines.end() - request.last());
    for (const s3::RecentLine& line : lines) {
      api::FollowLogResponse response;
      response.set_time(PrintableText(line.time));
      response.set_level(line.level == 'E' ? "ERROR" : line.level == 'W' ? "WARNING" : "INFO");
      response.set_text(PrintableText(line.text));
      response.set_cluster_id(call.cluster_id());
      RETURN_IF_ERROR(stream(response));
    }
    if (polls % kLogPollsPerKeepalive == 0) RETURN_IF_ERROR(stream(api::FollowLogResponse()));
  }
  return absl::CancelledError("the call was cancelled");
}

constexpr size_t kMergedResponsesMax = 1000;
constexpr absl::Duration kMergeInterval = absl::Milliseconds(50);
constexpr int kMergesPerKeepalive = 40;
constexpr absl::Duration kFollowRetryInterval = absl::Seconds(2);
// Each refusal is a line in the node's audit log.
constexpr absl::Duration kRefusedFollowRetryInterval = absl::Minutes(1);

// An entry without an address stands for this process.
absl::StatusOr<std::vector<v1::Node>> ListNodesToFollow(Call& call) {
  ASSIGN_OR_RETURN(const auto cluster, call.ReadNodes());
  std::vector<v1::Node> nodes;
  for (const v1::Node& node : cluster.nodes()) {
    if (node.state() != v1::NODE_STATE_REMOVED && !node.address().empty()) nodes.push_back(node);
  }
  const bool is_ballastd =
      call.configuration != nullptr && call.configuration->process().restart != nullptr;
  if (!is_ballastd) nodes.emplace_back();
  return nodes;
}

absl::Status StreamFromNode(const Call& call, const std::string& address, const Message& request,
                            client::Cancellation& cancel, Emit emit) {
  using google::protobuf::MessageLite;
  const Method method = Method::Of(request);
  const std::shared_ptr<grpc::Channel> channel =
      call.dial ? call.dial(address) : MakeChannel(address);
  grpc::ClientContext context;
  PrepareContext(context, call.cluster_id(), absl::InfiniteDuration());
  const client::Cancellation::Hook hook(&cancel, [&context] { context.TryCancel(); });
  const std::string path = absl::StrCat("/", Method::Service().full_name(), "/", method.name());
  const std::unique_ptr<grpc::ClientReader<MessageLite>> reader(
      grpc::internal::ClientReaderFactory<MessageLite>::Create(
          channel.get(),
          grpc::internal::RpcMethod(path.c_str(), grpc::internal::RpcMethod::SERVER_STREAMING),
          &context, static_cast<const MessageLite&>(request)));
  const std::unique_ptr<Message> response = method.NewResponse();
  while (reader->Read(response.get())) {
    if (!emit(*response).ok()) context.TryCancel();
  }
  return FromGrpc(reader->Finish());
}

std::string DescribeFollowError(const absl::Status& status) {
  if (absl::IsUnavailable(status) || absl::IsCancelled(status) || status.message().empty()) {
    return "it does not respond";
  }
  return PrintableText(status.message());
}

// Follows each node on a thread of its own, for as long as it exists.
template <typename Response>
class NodeStreams {
 public:
  NodeStreams(Call& call, const Message& request, Response keepalive,
              const std::vector<v1::Node>& nodes)
      : call_(call), request_(request), keepalive_(std::move(keepalive)) {
    for (const v1::Node& node : nodes) threads_.emplace_back([this, node] { Follow(node); });
  }

  ~NodeStreams() {
    done_.Cancel();
    for (std::thread& thread : threads_) thread.join();
  }

  std::vector<Response> Take() {
    const absl::MutexLock lock(&mu_);
    return std::exchange(queue_, {});
  }

 private:
  void Follow(const v1::Node& node) {
    const auto push = [&](const Message& response) {
      return Push(node, static_cast<const Response&>(response));
    };
    for (absl::Duration pause; !done_.WaitFor(pause);) {
      const absl::Status status =
          node.address().empty() ? RunMethod(call_, request_, push)
                                 : StreamFromNode(call_, node.address(), request_, done_, push);
      Response failure = keepalive_;
      failure.set_node_error(DescribeFollowError(status));
      push(failure).IgnoreError();
      pause = absl::IsPermissionDenied(status) ? kRefusedFollowRetryInterval : kFollowRetryInterval;
    }
  }

  absl::Status Push(const v1::Node& node, const Response& response) {
    for (bool done = done_.cancelled(); !done; done = done_.WaitFor(kMergeInterval)) {
      const absl::MutexLock lock(&mu_);
      if (queue_.size() == kMergedResponsesMax) continue;
      queue_.emplace_back(response).set_node(node.name().empty() ? node.address() : node.name());
      return absl::OkStatus();
    }
    return absl::CancelledError("the caller has left");
  }

  Call& call_;
  const Message& request_;
  const Response keepalive_;
  client::Cancellation done_;
  absl::Mutex mu_;
  std::vector<Response> queue_ ABSL_GUARDED_BY(mu_);
  std::vector<std::thread> threads_;
};

template <typename Request, typename Response>
absl::Status MergeNodeStreams(Call& call, Request request, const Response& keepalive,
                              Stream<Response> stream) {
  request.clear_all_nodes();
  ASSIGN_OR_RETURN(const std::vector<v1::Node> nodes, ListNodesToFollow(call));
  if (nodes.size() <= 1) return FollowHere<Response>(call, request, stream);
  NodeStreams<Response> streams(call, request, keepalive, nodes);
  for (uint64_t merges = 1; !call.cancel.WaitFor(kMergeInterval); ++merges) {
    for (const Response& response : streams.Take()) RETURN_IF_ERROR(stream(response));
    if (merges % kMergesPerKeepalive == 0) RETURN_IF_ERROR(stream(keepalive));
  }
  return absl::CancelledError("the call was cancelled");
}

}  // namespace

void AddConfigMethods(Handlers& handlers) {
  handlers.Add(ShowConfig, ChangeConfig, RestartNodes, FollowLog);
}

absl::Status FollowAllNodes(Call& call, const api::TraceRequest& request,
                            Stream<api::TraceResponse> stream) {
  api::TraceResponse keepalive;
  keepalive.set_event("keepalive");
  return MergeNodeStreams(call, request, keepalive, stream);
}

absl::Status FollowAllNodes(Call& call, const api::FollowLogRequest& request,
                            Stream<api::FollowLogResponse> stream) {
  return MergeNodeStreams(call, request, api::FollowLogResponse(), stream);
}

}  // namespace ballast::admin
