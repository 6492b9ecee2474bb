// SPDX-License-Identifier: Apache-2.0
#include "services/master/rpc/direct_calls.h"

#include "absl/strings/string_view.h"

namespace ballast::master {
namespace {

template <typename Request, typename Response>
std::shared_ptr<DirectCall> Start(MasterService& service, const MethodCall& call,
                                  grpc::ServerUnaryReactor* (MasterService::*method)(
                                      grpc::CallbackServerContext*, const Request*, Response*)) {
  return DirectCallOf<Request, Response>::Start(
      call.request, [&](grpc::CallbackServerContext* context, const Request* request,
                        Response* response) { (service.*method)(context, request, response); });
}

}  // namespace

std::shared_ptr<DirectCall> StartDirectCall(MasterService& service, const MethodCall& call) {
  if (call.method.service()->full_name() != v1::Master::service_full_name()) {
    return nullptr;
  }
  const absl::string_view name = call.method.name();
  if (name == "Batch") return Start(service, call, &MasterService::Batch);
  if (name == "GetObject") return Start(service, call, &MasterService::GetObject);
  if (name == "StatObject") return Start(service, call, &MasterService::StatObject);
  if (name == "GetChunks") return Start(service, call, &MasterService::GetChunks);
  if (name == "ListObjects") return Start(service, call, &MasterService::ListObjects);
  if (name == "ListVersions") return Start(service, call, &MasterService::ListVersions);
  if (name == "PutInline") return Start(service, call, &MasterService::PutInline);
  if (name == "DeleteObject") return Start(service, call, &MasterService::DeleteObject);
  if (name == "BeginWrite") return Start(service, call, &MasterService::BeginWrite);
  if (name == "AllocateChunks") return Start(service, call, &MasterService::AllocateChunks);
  if (name == "SealChunks") return Start(service, call, &MasterService::SealChunks);
  if (name == "CommitObject") return Start(service, call, &MasterService::CommitObject);
  if (name == "UpdateMetadata") return Start(service, call, &MasterService::UpdateMetadata);
  if (name == "AbortWrite") return Start(service, call, &MasterService::AbortWrite);
  if (name == "BeginUpload") return Start(service, call, &MasterService::BeginUpload);
  if (name == "FinishPart") return Start(service, call, &MasterService::FinishPart);
  if (name == "SetObjectLock") return Start(service, call, &MasterService::SetObjectLock);
  if (name == "GetUsage") return Start(service, call, &MasterService::GetUsage);
  if (name == "GetHistory") return Start(service, call, &MasterService::GetHistory);
  if (name == "ListParts") return Start(service, call, &MasterService::ListParts);
  if (name == "GetEventBacklog") return Start(service, call, &MasterService::GetEventBacklog);
  if (name == "FetchEvents") return Start(service, call, &MasterService::FetchEvents);
  if (name == "AcknowledgeEvents") return Start(service, call, &MasterService::AcknowledgeEvents);
  if (name == "ListUploads") return Start(service, call, &MasterService::ListUploads);
  if (name == "SetBucketRules") return Start(service, call, &MasterService::SetBucketRules);
  if (name == "RaiseWriteEpoch") return Start(service, call, &MasterService::RaiseWriteEpoch);
  if (name == "ListServers") return Start(service, call, &MasterService::ListServers);
  if (name == "GetMaintenance") return Start(service, call, &MasterService::GetMaintenance);
  if (name == "CheckBalance") return Start(service, call, &MasterService::CheckBalance);
  if (name == "GetGroupClock") return Start(service, call, &MasterService::GetGroupClock);
  if (name == "GetReplicationBacklog")
    return Start(service, call, &MasterService::GetReplicationBacklog);
  return nullptr;
}

}  // namespace ballast::master
