// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>

#include "absl/strings/string_view.h"

// The unsigned integers of the chunk server's file formats. The bytes at `at` must exist.

namespace ballast::chunkserver::little_endian {

template <typename T>
void Put(std::string& out, size_t at, T value) {
  for (size_t i = 0; i < sizeof(T); ++i) {
    out[at + i] = static_cast<char>(value >> (8 * i));
  }
}

template <typename T>
void Append(std::string& out, T value) {
  out.resize(out.size() + sizeof(T));
  Put(out, out.size() - sizeof(T), value);
}

template <typename T>
T Get(absl::string_view in, size_t at) {
  T value = 0;
  for (size_t i = 0; i < sizeof(T); ++i) {
    value |= static_cast<T>(static_cast<unsigned char>(in[at + i])) << (8 * i);
  }
  return value;
}

// Gets the first integer, and removes it.
template <typename T>
T Take(absl::string_view& in) {
  const T value = Get<T>(in, 0);
  in.remove_prefix(sizeof(T));
  return value;
}

}  // namespace ballast::chunkserver::little_endian
