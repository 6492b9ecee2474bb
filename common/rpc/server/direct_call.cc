// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/server/direct_call.h"

namespace ballast {

void DirectCall::Begin(std::shared_ptr<DirectCall> self) {
  absl::MutexLock lock(&mu_);
  self_ = std::move(self);
}

void DirectCall::Finish(const absl::Status& status) {
  std::shared_ptr<DirectCall> self;
  {
    absl::MutexLock lock(&mu_);
    self = std::move(self_);
    if (!outcome_.has_value()) {
      outcome_ = status.ok() ? status : FromGrpc(ToGrpc(status));
    }
  }
  ended_.Post();
}

void DirectCall::Cancel() {
  absl::MutexLock lock(&mu_);
  if (!outcome_.has_value()) {
    outcome_ = absl::CancelledError("cancelled");
    ended_.Post();
  }
}

absl::Status DirectCall::Wait(absl::Duration timeout, google::protobuf::Message* response_out) {
  ended_.WaitFor(timeout);
  absl::MutexLock lock(&mu_);
  if (!outcome_.has_value()) {
    outcome_ = absl::DeadlineExceededError("timed out waiting for a response");
  }
  if (outcome_->ok()) {
    response_out->GetReflection()->Swap(response_out, &response());
  }
  return *outcome_;
}

}  // namespace ballast
