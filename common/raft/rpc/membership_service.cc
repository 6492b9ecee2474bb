// SPDX-License-Identifier: Apache-2.0
#include "common/raft/rpc/membership_service.h"

#include <utility>

namespace ballast {
namespace {

constexpr absl::Duration kSuccessorPollInterval = absl::Milliseconds(5);
constexpr int kSuccessorPollsMax = 100;

}  // namespace

MembershipService::MembershipService(Executor& executor, const MemberIdentity& identity)
    : rpcs_(executor, {identity.service, identity.cluster_id, {}, identity.node},
            [this] { return log_; }) {}

void MembershipService::Attach(RaftLog* log,
                               std::function<void(const v1::GetMembersResponse&)> on_change) {
  log_ = log;
  on_change_ = std::move(on_change);
  if (log_ != nullptr) {
    log_->SetMembersObserver([this] { Refresh(); });
    Refresh();
  }
}

void MembershipService::Refresh() {
  if (log_ == nullptr) return;
  const v1::GetMembersResponse members = log_->DescribeMembers();
  std::string address = log_->OwnAddress();
  {
    absl::MutexLock lock(&mu_);
    members_ = members;
    if (address != address_) former_address_ = std::exchange(address_, std::move(address));
  }
  if (on_change_) on_change_(members);
}

v1::GetMembersResponse MembershipService::members() const {
  absl::MutexLock lock(&mu_);
  return members_;
}

bool MembershipService::IsOwnAddress(const std::string& address) const {
  absl::MutexLock lock(&mu_);
  if (address == address_) return true;
  if (address.empty() || address != former_address_) return false;
  for (const v1::GroupMember& member : members_.members()) {
    if (member.address() == address) return member.node_id() == members_.node_id();
  }
  return true;
}

grpc::ServerUnaryReactor* MembershipService::GetMembers(grpc::CallbackServerContext* context,
                                                        const v1::GetMembersRequest*,
                                                        v1::GetMembersResponse* response) {
  return rpcs_.Start(context, [this, response](UnaryAnswer call) {
    if (log_ != nullptr) *response = log_->DescribeMembers();
    call.Finish(log_ != nullptr ? absl::OkStatus() : rpcs_.NotServing());
  });
}

grpc::ServerUnaryReactor* MembershipService::ChangeMembers(grpc::CallbackServerContext* context,
                                                           const v1::ChangeMembersRequest* request,
                                                           v1::ChangeMembersResponse* response) {
  return rpcs_.Start(
      context, absl::OkStatus(), MakeError(v1::REASON_OUTCOME_UNKNOWN, "the server is stopping"),
      [this, request, response](UnaryAnswer call) {
        rpcs_.BehindBarrier(std::move(call), [this, request, response](UnaryAnswer confirmed) {
          Change(*request, response, std::move(confirmed));
        });
      });
}

grpc::ServerUnaryReactor* MembershipService::ReadSnapshot(grpc::CallbackServerContext* context,
                                                          const v1::ReadSnapshotRequest* request,
                                                          v1::ReadSnapshotResponse* response) {
  return rpcs_.Start(context, [this, request, response](UnaryAnswer call) {
    if (log_ == nullptr || request->index() != 0) {
      ReadPage(*request, response, std::move(call));
      return;
    }
    // If that fails, the previous snapshot may do.
    log_->TakeSnapshot(
        [this, request, response, call = std::move(call)](const absl::Status&) mutable {
          ReadPage(*request, response, std::move(call));
        });
  });
}

void MembershipService::ReadPage(const v1::ReadSnapshotRequest& request,
                                 v1::ReadSnapshotResponse* response, UnaryAnswer call) {
  if (log_ == nullptr) {
    call.Finish(rpcs_.NotServing());
    return;
  }
  log_->ReadSnapshot({.request = 0,
                      .snapshot = {.index = request.index(), .term = request.term()},
                      .name = request.name(),
                      .offset = request.offset()},
                     [response, call = std::move(call)](
                         SnapshotId id, absl::StatusOr<SnapshotStore::Page> page) mutable {
                       if (page.ok()) {
                         response->set_index(id.index);
                         response->set_term(id.term);
                         response->set_file_bytes(page->file_bytes);
                         response->set_data(std::move(page->data));
                       }
                       call.Finish(page.status());
                     });
}

void MembershipService::Change(const v1::ChangeMembersRequest& request,
                               v1::ChangeMembersResponse* response, UnaryAnswer call) {
  log_->ChangeMembers(request, [this, response, call = std::move(call)](
                                   const absl::StatusOr<uint64_t>& version) mutable {
    if (ReasonOf(version.status()) == v1::REASON_NOT_LEADER) {
      RedirectToSuccessor(std::move(call), kSuccessorPollsMax);
      return;
    }
    Refresh();  // members() shows the change by the time the caller learns of it
    response->set_version(version.value_or(0));
    call.Finish(version.status());
  });
}

void MembershipService::RedirectToSuccessor(UnaryAnswer call, int polls) {
  const NodeId self = rpcs_.facts().node;
  if (log_ != nullptr && log_->state().leader.value_or(self) != self) {
    call.Finish(NotLeaderError(rpcs_.LeaderAddress()));
  } else if (log_ == nullptr || polls == 0) {
    call.Finish(NotLeaderError(""));
  } else {
    rpcs_.executor().RunAfter(kSuccessorPollInterval,
                              [this, polls, call = std::move(call)]() mutable {
                                RedirectToSuccessor(std::move(call), polls - 1);
                              });
  }
}

}  // namespace ballast
