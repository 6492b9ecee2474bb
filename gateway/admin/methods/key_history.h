// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gateway/admin/methods/call.h"
#include "gateway/s3/model/undo_window.h"
#include "protos/history.pb.h"
#include "protos/object_info.pb.h"

namespace ballast::admin {

// The keys that a request names.
struct KeySelection {
  std::string bucket;
  std::string prefix;  // begins with the bucket and a slash
  bool exact = false;  // only the key that equals the prefix
};

// BUCKET or BUCKET/PREFIX; with `exact`, BUCKET/KEY. INVALID_ARGUMENT.
absl::StatusOr<KeySelection> SelectKeys(const std::string& target, bool exact);

struct KeyVisitor {
  absl::FunctionRef<void(const v1::ObjectInfo&)> entry;
  absl::FunctionRef<void(const v1::DeletedEntry&)> deleted;
  absl::FunctionRef<absl::Status(const std::string& key)> finish;  // its error ends the scan
};

// Visits each selected key that has entries or deleted entries, in order: first its entries, then the deleted ones
// of `owner`, both newest first.
//
// A key's deleted entries are read after its entries, so one that is removed meanwhile may be visited twice, but
// is never missed. The visitor may change the keys that it has finished. Holds one page of each kind.
absl::Status ScanKeyHistory(Call& call, const KeySelection& keys, const s3::EntryOwner& owner,
                            const KeyVisitor& visitor);

}  // namespace ballast::admin
