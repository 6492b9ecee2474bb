// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "client/public/client.h"
#include "gateway/replication/core/check_state.h"
#include "gateway/s3/model/key_ring_store.h"
#include "gateway/transfer/store.h"
#include "protos/object_info.pb.h"

namespace ballast::replication {

enum class DataResult {
  kEqual,
  kDifferent,
  kUnreadable,  // the destination responds, but keeps failing to provide the data
  kUnknown,     // the source cannot read it, or the destination declines to, as from an archive
};

// Compares a range of a version with the same range of the replica that the GET `request` names, and adds what the
// destination sent to `read_bytes`. Fails if the destination is unreachable or throttles.
absl::StatusOr<DataResult> CompareData(client::Client& client, s3::KeyRingStore& ring,
                                       const v1::ObjectInfo& version, const DataRange& planned,
                                       s3::importer::Store& remote,
                                       s3::importer::StoreRequest request, uint64_t& read_bytes);

}  // namespace ballast::replication
