// SPDX-License-Identifier: Apache-2.0
#include "client/object/replica_counts.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/master/metadata_client.h"
#include "client/object/object_lister.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/objects/key.h"

namespace ballast::client {
namespace {

constexpr size_t kReplicasPageObjects = 256;

v1::SetReplicationRequest ReplicationRequest(const std::string& key, uint32_t replicas) {
  v1::SetReplicationRequest request;
  request.set_key(key);
  request.set_wanted_replicas(replicas);
  request.set_follow_default(replicas == 0);
  return request;
}

}  // namespace

absl::Status SetObjectReplicas(Client& client, const std::string& key, uint32_t replicas,
                               Cancellation* cancel) {
  const auto response = client.metadata().Mutate<v1::SetReplicationResponse>(
      ReplicationRequest(key, replicas), {cancel, {}});
  return response.status();
}

absl::StatusOr<PrefixReplicas> SetPrefixReplicas(Client& client, const std::string& prefix,
                                                 uint32_t replicas, Cancellation* cancel) {
  ListOptions list;
  list.prefix = prefix;
  list.cancel = cancel;
  ObjectLister lister = client.Lister(list);
  PrefixReplicas result;
  while (true) {
    ASSIGN_OR_RETURN(const auto objects, lister.Next(kReplicasPageObjects));
    std::vector<v1::BatchRequest::Operation> operations;
    for (const v1::ObjectInfo& object : objects) {
      if (IsReservedKey(object.key()) && !IsReservedKey(prefix)) continue;
      if (object.is_inline()) {
        ++result.inline_objects;
      } else {
        *operations.emplace_back().mutable_set_replication() =
            ReplicationRequest(object.key(), replicas);
      }
    }
    for (const auto& outcome : client.metadata().Batch(std::move(operations), {cancel, {}})) {
      const v1::Reason reason = ReasonOf(outcome.status());
      if (outcome.ok()) {
        ++result.objects;
      } else if (reason == v1::REASON_OBJECT_INLINE) {  // replaced since it was listed
        ++result.inline_objects;
      } else if (reason != v1::REASON_OBJECT_NOT_FOUND) {
        return Annotate(outcome.status(),
                        absl::StrCat("stopped after ", result.objects, " objects: "));
      }
    }
    if (objects.size() < kReplicasPageObjects) return result;
  }
}

}  // namespace ballast::client
