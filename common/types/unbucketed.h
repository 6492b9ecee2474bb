// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace ballast {

// In replication, this stands for all keys that are in no bucket and are not reserved
// (docs/internals/protocols/replication.md#objects-without-a-bucket). No bucket can have the name.
inline constexpr char kUnbucketed[] = ".unbucketed";

// What precedes an object's name in its key.
inline std::string KeyPrefixOf(absl::string_view bucket) {
  return bucket == kUnbucketed ? "" : absl::StrCat(bucket, "/");
}

}  // namespace ballast
