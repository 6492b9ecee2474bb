// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "admin/message_json.h"
#include "importer/apply/store.h"

// Writes a store's configuration as the file that ReadDocument reads.

namespace ballast::apply {

struct Exported {
  admin::Json file;                   // has no secret
  std::vector<std::string> left_out;  // what the store has, and a file cannot describe
};
absl::StatusOr<Exported> Export(BucketApi& api, const AdminCall& admin);

std::string YamlOf(const Exported& exported);

}  // namespace ballast::apply
