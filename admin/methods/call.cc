// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/call.h"

#include <thread>
#include <utility>

#include "absl/algorithm/container.h"
#include "client/master/writer_scope.h"
#include "common/base/check.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/env/optional_thread.h"

namespace ballast::admin {
namespace {

// The methods that change records which a copy receives.
constexpr absl::string_view kFencedMethods[] = {
    "AssignBucket",         "AttachPolicies",   "CreateBucket",   "CreateFork",
    "CreateUser",           "ImportIdentities", "PutNamedPolicy", "PutUserGroup",
    "RemoveNamedPolicy",    "RemovePolicy",     "RemoveUser",     "RemoveUserGroup",
    "SetBucketCompression", "SetBucketLimits",  "SetPolicy",      "SetQuota",
    "SetUndoWindow",        "SetUserLimits",    "UpdateUser",     "SetBucketClass"};

// For the write fence. After a switch, an administrator can still revoke keys and create the store's own.
v1::Writer WriterOfMethod(const Call& call, const Message& request) {
  const std::string name = Method::Of(request).name();
  if (name == "PromoteCopy") return v1::WRITER_STORE;
  if (absl::c_linear_search(kFencedMethods, name)) return v1::WRITER_APPLICATION;
  if (name == "AttachLdapPolicies" || name == "CreateLdapKey") return v1::WRITER_APPLICATION;
  if (name != "CreateKey" && name != "UpdateKey" && name != "RemoveKey")
    return v1::WRITER_UNSPECIFIED;
  const bool for_user =
      name == "CreateKey" && static_cast<const api::CreateKeyRequest&>(request).has_user();
  return for_user || call.reach != Reach::kStore ? v1::WRITER_APPLICATION
                                                 : v1::WRITER_ADMINISTRATOR;
}

}  // namespace

absl::Status Call::Await(absl::Duration limit, absl::FunctionRef<absl::Status()> check) const {
  constexpr absl::Duration kPause = absl::Milliseconds(100);
  const SteadyTime deadline = RealClock().SteadyNow() + limit;
  while (true) {
    absl::Status status = check();
    const bool transient = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
    if (!transient || RealClock().SteadyNow() >= deadline || cancel.WaitFor(kPause)) return status;
  }
}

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

void Handlers::Insert(const Message& request, const Message& response, bool streams,
                      Handler handler) {
  const Method method = Method::Of(request);
  CHECK(method.descriptor().output_type() == response.GetDescriptor() &&
        method.streams() == streams)
      << method.name();
  by_request_[request.GetDescriptor()] = std::move(handler);
}

absl::Status RunMethod(Call& call, const Message& request, Emit emit) {
  static const Handlers* const kHandlers = [] {
    auto* const handlers = new Handlers;
    for (const auto add : {AddStatusMethods,       AddServerMethods,
                           AddProtectionMethods,   AddClassMethods,
                           AddCheckMethods,        AddNodeMethods,
                           AddMemberMethods,       AddSecurityMethods,
                           AddIdentityMethods,     AddKeyMethods,
                           AddNamedPolicyMethods,  AddIdentityTransferMethods,
                           AddExplainAccessMethod, AddBucketMethods,
                           AddSnapshotMethods,     AddEncryptionMethods,
                           AddWebhookMethods,      AddStandbyMethods,
                           AddDestinationMethods,  AddReplicationMethods,
                           AddLdapMethods,         AddReplicationProgressMethods,
                           AddUndoMethods,         AddUsageMethod,
                           AddConfigMethods,       AddIntegrationMethods}) {
      add(*handlers);
    }
    CHECK_EQ(static_cast<int>(handlers->by_request_.size()), Method::Service().method_count());
    return handlers;
  }();
  const client::WriterScope writer(WriterOfMethod(call, request));
  return kHandlers->by_request_.at(request.GetDescriptor())(call, request, emit);
}

}  // namespace ballast::admin
