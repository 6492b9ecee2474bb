// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/master/metadata_client.h"
#include "client/public/client.h"
#include "client/public/operations.h"
#include "protos/errors.pb.h"

// What a client does for forks beyond single reads (docs/design/forks.md). Thread-safe. Failure: as
// Client.

namespace ballast::client {

// One page of a fork, merged from its own entries and its parent's snapshot. With `versions` it is
// that of Versions::List, and otherwise that of Client::List.
absl::StatusOr<ListResult> ListFork(MetadataClient& metadata, const v1::ForkSource& source,
                                    const ListOptions& options, bool versions,
                                    std::optional<uint64_t> after_version_id = std::nullopt);

// Gives a fork a linked copy of an object that it inherits, in that object's place. Returns the
// copy's generation, or 0 if the key inherits nothing by now.
absl::StatusOr<uint64_t> CopyInherited(Client& client, const v1::ObjectInfo& object,
                                       Cancellation* cancel);

// MetadataClient::Mutate for a change in place, which an inherited object must be copied for.
template <typename Response, typename Request>
absl::StatusOr<Response> ChangeInPlace(Client& client, Request request, Cancellation* cancel) {
  absl::StatusOr<Response> response = client.metadata().Mutate<Response>(request, {cancel, {}});
  if (!IsInherited(response.status())) return response;
  ASSIGN_OR_RETURN(const auto found, client.metadata().StatVersion(request.key(), 0, {cancel, {}}));
  const absl::StatusOr<uint64_t> copy = CopyInherited(client, found.object(), cancel);
  RETURN_IF_ERROR(copy.status());
  if constexpr (requires { request.precondition(); }) {
    if (*copy != 0 && request.precondition().if_generation_match() == kInheritedGeneration)
      request.mutable_precondition()->set_if_generation_match(*copy);
  }
  return client.metadata().Mutate<Response>(std::move(request), {cancel, {}});
}

}  // namespace ballast::client
