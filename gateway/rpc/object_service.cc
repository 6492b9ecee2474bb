// SPDX-License-Identifier: Apache-2.0
#include "gateway/rpc/object_service.h"

#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "client/master/retry_loop.h"
#include "common/base/check.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/rpc/shardctl_client.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/object_call_names.h"
#include "gateway/rpc/object_call.h"
#include "gateway/s3/model/errors.h"
#include "protos/cluster_service.pb.h"

namespace ballast::gateway_rpc {
namespace {

constexpr absl::Duration kListNodesTimeout = absl::Seconds(2);

absl::Status HandleListEndpoints(ObjectCall& call) {
  call.rpc.context().AddTrailingMetadata(kEncryptsTrailer, "1");
  wire::ListEndpointsRequest request;
  RETURN_IF_ERROR(call.rpc.ReadOnly(request, kMessageBytesMax));
  v1::ListNodesRequest list;
  list.set_stale_ok(true);
  ASSIGN_OR_RETURN(const auto cluster,
                   call.client.controller().Call<v1::ListNodesResponse>(list, kListNodesTimeout));
  wire::ListEndpointsResponse response;
  response.set_cluster_id(call.client.cluster().cluster_id());
  for (const v1::Node& node : cluster.nodes()) {
    if (node.state() != v1::NODE_STATE_REMOVED) response.add_endpoints(node.address());
  }
  return call.rpc.Write(response);
}

struct ObjectMethod {
  absl::string_view name;
  absl::string_view s3_method;
  absl::string_view s3_operation;
  absl::Status (*handler)(ObjectCall&);
};
constexpr ObjectMethod kObjectMethods[] = {
    {"Put", "PUT", "PutObject", HandlePut},
    {"Get", "GET", "GetObject", HandleGet},
    {"Stat", "HEAD", "HeadObject", HandleStat},
    {"List", "GET", "ListObjectsV2", HandleList},
    {"Delete", "DELETE", "DeleteObject", HandleDelete},
    {"CreateBucket", "PUT", "CreateBucket", HandleCreateBucket},
    {"ListEndpoints", "", "", HandleListEndpoints},
};

constexpr absl::string_view kCredentialErrors[] = {"InvalidAccessKeyId", "SignatureDoesNotMatch",
                                                   "RequestTimeTooSkewed", "InvalidToken",
                                                   "ExpiredToken"};

// An error travels in trailers, which clients limit to 8 KiB.
std::string KeyForError(const std::string& key) {
  constexpr size_t kShownBytesMax = 256;
  return PrintableKey(key.size() > kShownBytesMax ? key.substr(0, kShownBytesMax) + "..." : key);
}

// The code and reason by which a gRPC client knows an S3 error.
absl::Status RpcErrorOf(const s3::S3Error& error, const absl::Status& status) {
  const absl::string_view text = status.message();
  if (absl::c_linear_search(kCredentialErrors, error.name)) return absl::UnauthenticatedError(text);
  if (error.name == s3::kSlowDown.name) return MakeError(v1::REASON_OVERLOADED, text);
  if (error.name == s3::kQuotaExceeded.name) return MakeError(v1::REASON_NO_SPACE, text);
  if (absl::StartsWith(error.name, "BucketAlready")) return absl::AlreadyExistsError(text);
  if (error.name == s3::kOperationAborted.name) return absl::AbortedError(text);
  if (error.http_status == 409 || error.http_status == 501)
    return absl::FailedPreconditionError(text);
  return error.http_status == 400 ? InvalidArgument(text) : status;
}

}  // namespace

const google::protobuf::ServiceDescriptor& ObjectServiceDescriptor() {
  return *wire::PutRequest::descriptor()->file()->service(0);
}

absl::Status HandleObjectCall(client::Client& client, s3::Router& router, BlockingCall& rpc,
                              ObjectCallSummary& summary) {
  return HandleObjectCall(client, router, rpc, summary, [] { return absl::OkStatus(); });
}

absl::Status HandleObjectCall(client::Client& client, s3::Router& router, BlockingCall& rpc,
                              ObjectCallSummary& summary,
                              absl::FunctionRef<absl::Status()> await_turn) {
  const auto* const method = absl::c_find_if(
      kObjectMethods, [&](const ObjectMethod& one) { return one.name == rpc.method().name(); });
  CHECK(method != std::end(kObjectMethods)) << rpc.method().name();
  summary.method = method->s3_method;
  summary.operation = method->s3_operation;
  ObjectCall call(client, router, rpc, summary);
  absl::Status status = call.Authenticate();
  if (status.ok()) status = await_turn();
  if (status.ok()) status = method->handler(call);
  call.ticket.Finish(status.ok());
  if (ReasonOf(status) == v1::REASON_OBJECT_NOT_FOUND && !summary.key.empty()) {
    status = client::Annotate(status, KeyForError(summary.key) + ": ");
  }
  const s3::S3Error error = s3::ErrorOf(status);
  if (error.http_status == 500) return status;
  rpc.context().AddTrailingMetadata(kS3ErrorTrailer, error.name);
  absl::Status converted = RpcErrorOf(error, status);
  status.ForEachPayload([&](absl::string_view url, const absl::Cord& payload) {
    converted.SetPayload(url, payload);
  });
  return converted;
}

absl::Status HandleObjectCall(client::Client& client, BlockingCall& call,
                              ObjectCallSummary& summary) {
  const s3::EndpointOptions options;
  s3::Buckets buckets(client);
  s3::Router router(options, client, buckets);
  return HandleObjectCall(client, router, call, summary);
}

}  // namespace ballast::gateway_rpc
