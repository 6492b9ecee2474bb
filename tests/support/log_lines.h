// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/rng.h"

namespace ballast::testing {

// Always the same text, which compresses to between a quarter and a half.
inline std::string LogLines(size_t bytes) {
  Rng rng(1);
  std::string text;
  while (text.size() < bytes)
    absl::StrAppend(&text, "GET /files/", absl::Hex(rng.Next()), " 200\n");
  text.resize(bytes);
  return text;
}

}  // namespace ballast::testing
