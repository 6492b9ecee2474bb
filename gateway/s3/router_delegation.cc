// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/s3/model/views.h"
#include "gateway/s3/policy/work_budget.h"
#include "gateway/s3/router_exchange.h"

namespace ballast::s3 {
namespace {

class UnsentResponse final : public ResponseSink {
 public:
  absl::Status Write(absl::Span<const absl::string_view>) override { return absl::OkStatus(); }
  bool KeepsAlive() override { return true; }
};

void RemovePolicyAndQuota(Bucket& bucket) {
  auto access = std::make_shared<iam::BucketAccess>(*bucket.access);
  access->policy = nullptr;
  bucket.access = std::move(access);
  bucket.quota_bytes = 0;
}

}  // namespace

absl::Status Router::Delegate(const Delegated& delegated,
                              std::function<absl::Status(Call&)> handler) {
  const absl::Span<const Operation> table = Operations();
  const auto* const row =
      absl::c_find_if(table, [&](const Operation& one) { return one.name == delegated.operation; });
  CHECK(row != table.end()) << delegated.operation;
  Operation operation = *row;
  operation.handler = std::move(handler);
  const iam::RequestBudget budget;
  UnsentResponse sink;
  Response response(sink, {});
  response.AddHeader("x-amz-request-id", delegated.request_id);
  std::optional<AdmissionTicket> own;
  AdmissionTicket& ticket =
      delegated.ticket != nullptr ? *delegated.ticket : own.emplace(admission_, nullptr);
  Exchange exchange{delegated.request, response, RealClock().WallNow(), nullptr, ticket};
  exchange.name = delegated.name;
  if (delegated.caller != nullptr) {
    ASSIGN_OR_RETURN(exchange.query, ParseQuery(delegated.request.target));
    Throttle throttle(rate_limiter_,
                      [&ticket](absl::Duration delay) { return ticket.Delay(delay); });
    exchange.throttle = &throttle;
    const absl::Cleanup detach = [&ticket] { ticket.SetPacer(nullptr); };
    return ticket.Repeat([&] { return Serve(exchange, operation, *delegated.caller); });
  }
  exchange.principal.account = std::string(iam::kStoreAccount);
  exchange.action = iam::FindAction(operation.action);
  return ticket.Repeat([&]() -> absl::Status {
    if (delegated.names_bucket) {
      ASSIGN_OR_RETURN(exchange.bucket,
                       FindReadable(buckets_, exchange.name.bucket, Freshness::kRecent));
      RemovePolicyAndQuota(exchange.bucket);
    }
    return Invoke(exchange, operation, FormCaller(), Arguments(), nullptr);
  });
}

}  // namespace ballast::s3
