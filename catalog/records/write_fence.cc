// SPDX-License-Identifier: Apache-2.0
#include "catalog/records/write_fence.h"

#include <algorithm>
#include <utility>

#include "catalog/records/records.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/objects/write_fence.h"

namespace ballast::client {
namespace {

constexpr char kWriteFenceKey[] = ".ballast/write_fence";

}  // namespace

absl::Status SetWriteFence(Client& client, v1::WriteFence fence, Cancellation* cancel) {
  for (auto* const names : {fence.mutable_buckets(), fence.mutable_open_buckets()})
    std::sort(names->begin(), names->end());
  RETURN_IF_ERROR(CheckWriteFence(fence));
  // The record's generation orders the changes, so a delayed one cannot replace a later one.
  ASSIGN_OR_RETURN(
      const uint64_t generation,
      Records(client).Store(kWriteFenceKey, fence.SerializeAsString(), std::nullopt, {}, cancel));
  v1::SetBucketRulesRequest request;
  request.set_bucket(kWriteFenceRules);
  request.set_revision(generation);
  *request.mutable_rules()->mutable_fence() = std::move(fence);
  return Versions(client, cancel).SetRules(request);
}

absl::StatusOr<v1::WriteFence> ReadWriteFence(Client& client, Cancellation* cancel) {
  const absl::StatusOr<Records::Record> record = Records(client).Read(kWriteFenceKey, cancel);
  v1::WriteFence fence;
  if (absl::IsNotFound(record.status())) return fence;
  RETURN_IF_ERROR(record.status());
  if (!fence.ParseFromString(record->text) || !CheckWriteFence(fence).ok())
    return absl::DataLossError("the record of the write fence is damaged");
  return fence;
}

}  // namespace ballast::client
