// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/all_nodes.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/support/sync_stream.h>

#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/base/printable.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/status_bridge.h"
#include "gateway/s3/config_watch.h"
#include "protos/cluster_service.pb.h"

namespace ballast::admin {
namespace {

constexpr size_t kMergedResponsesMax = 1000;
constexpr absl::Duration kMergeInterval = absl::Milliseconds(50);
constexpr int kMergesPerKeepalive = 40;
constexpr absl::Duration kFollowRetryInterval = absl::Seconds(2);
// Each refusal is a line in the node's audit log.
constexpr absl::Duration kRefusedFollowRetryInterval = absl::Minutes(1);

// An entry without an address stands for this process.
absl::StatusOr<std::vector<v1::Node>> ListNodesToFollow(Call& call) {
  ASSIGN_OR_RETURN(const auto cluster,
                   call.AskController<v1::ListNodesResponse>(v1::ListNodesRequest()));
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
  if (nodes.size() <= 1) {
    return RunMethod(call, request, [&stream](const Message& response) {
      return stream(static_cast<const Response&>(response));
    });
  }
  NodeStreams<Response> streams(call, request, keepalive, nodes);
  for (uint64_t merges = 1; !call.cancel.WaitFor(kMergeInterval); ++merges) {
    for (const Response& response : streams.Take()) RETURN_IF_ERROR(stream(response));
    if (merges % kMergesPerKeepalive == 0) RETURN_IF_ERROR(stream(keepalive));
  }
  return absl::CancelledError("the call was cancelled");
}

}  // namespace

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
