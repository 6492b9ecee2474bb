// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <string>

#include "absl/status/status.h"
#include "common/types/error.h"
#include "gtest/gtest.h"

namespace ballast {
namespace {

// What protos/errors.proto promises to clients in other languages.
TEST(ErrorContractTest, EveryReasonKeepsItsCodeAndOutcome) {
  const std::map<std::string, std::string> codes = {
      {"NOT_LEADER", "UNAVAILABLE"},
      {"WRONG_GROUP", "FAILED_PRECONDITION"},
      {"NOT_READY", "UNAVAILABLE"},
      {"WRONG_CLUSTER", "FAILED_PRECONDITION"},
      {"OVERLOADED", "RESOURCE_EXHAUSTED"},
      {"OUTCOME_UNKNOWN", "UNAVAILABLE"},
      {"SESSION_EXPIRED", "ABORTED"},
      {"OBJECT_NOT_FOUND", "NOT_FOUND"},
      {"GENERATION_MISMATCH", "FAILED_PRECONDITION"},
      {"GENERATION_GONE", "ABORTED"},
      {"DRAFT_ENDED", "ABORTED"},
      {"INVALID_ARGUMENT", "INVALID_ARGUMENT"},
      {"OUT_OF_RANGE", "OUT_OF_RANGE"},
      {"REQUEST_REUSED", "INVALID_ARGUMENT"},
      {"OBJECT_INLINE", "FAILED_PRECONDITION"},
      {"STALE_WRITE_EPOCH", "FAILED_PRECONDITION"},
      {"INHERITED", "FAILED_PRECONDITION"},
      {"OBJECT_LOCKED", "FAILED_PRECONDITION"},
      {"VERSION_IMMUTABLE", "FAILED_PRECONDITION"},
      {"EVENT_QUEUE_FULL", "FAILED_PRECONDITION"},
      {"WRITES_PAUSED", "FAILED_PRECONDITION"},
      {"STORE_MOVED", "FAILED_PRECONDITION"},
      {"ENCRYPTION_REQUIRED", "FAILED_PRECONDITION"},
      {"OBJECT_ENCRYPTED", "FAILED_PRECONDITION"},
      {"TOO_FEW_SERVERS", "FAILED_PRECONDITION"},
      {"NO_SPACE", "RESOURCE_EXHAUSTED"},
      {"METADATA_FULL", "RESOURCE_EXHAUSTED"},
      {"CHUNK_NOT_FOUND", "NOT_FOUND"},
      {"CHUNK_EXISTS", "ALREADY_EXISTS"},
      {"CHUNK_UNAVAILABLE", "UNAVAILABLE"},
      {"CHECKSUM_MISMATCH", "DATA_LOSS"},
      {"CHAIN_FAILED", "UNAVAILABLE"},
      {"REPLICA_NOT_FOUND", "NOT_FOUND"},
      {"REPLICA_EXISTS", "FAILED_PRECONDITION"},
      {"COPY_FAILED", "UNAVAILABLE"},
      {"UNKNOWN_SERVER", "NOT_FOUND"},
      {"DUPLICATE_SERVER", "ALREADY_EXISTS"},
      {"STALE_BOOT", "ABORTED"},
      {"STALE_FENCE", "ABORTED"},
      {"VERSION_MISMATCH", "FAILED_PRECONDITION"},
      {"NOT_SUPPORTED_YET", "FAILED_PRECONDITION"},
      {"SHARDS_MOVING", "UNAVAILABLE"},
      {"FETCH_ENDED", "ABORTED"},
      {"LAST_GROUP", "FAILED_PRECONDITION"},
      {"SHARD_ARRIVED", "FAILED_PRECONDITION"},
      {"UNKNOWN_GROUP", "NOT_FOUND"},
      {"PEER_UNREACHABLE", "UNAVAILABLE"},
      {"REGISTRY_FULL", "RESOURCE_EXHAUSTED"},
      {"UNKNOWN_VERSION", "NOT_FOUND"},
      {"POOL_NOT_FOUND", "NOT_FOUND"},
      {"POOL_EXISTS", "ALREADY_EXISTS"},
      {"POOLS_FULL", "RESOURCE_EXHAUSTED"},
      {"UNSAFE_CHANGE", "FAILED_PRECONDITION"},
      {"NOT_HOLDER", "FAILED_PRECONDITION"},
  };
  const auto& values = *v1::Reason_descriptor();
  ASSERT_GT(values.value_count(), 20);
  for (int i = 0; i < values.value_count(); ++i) {
    const auto reason = static_cast<v1::Reason>(values.value(i)->number());
    if (reason == v1::REASON_UNSPECIFIED) {
      continue;
    }
    const std::string name(ReasonName(reason));
    const auto it = codes.find(name);
    ASSERT_NE(it, codes.end()) << name << " is not in the table";
    EXPECT_EQ(it->second, absl::StatusCodeToString(CodeOf(reason))) << name;
    const bool may_have_happened = name == "OUTCOME_UNKNOWN" || name == "SESSION_EXPIRED";
    EXPECT_EQ(IsDefinite(MakeError(reason, "")), !may_have_happened) << name;
  }
}

}  // namespace
}  // namespace ballast
