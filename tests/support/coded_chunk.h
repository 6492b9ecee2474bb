// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <bit>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "common/base/reed_solomon.h"
#include "common/base/rng.h"
#include "common/types/chunks/erasure_profile.h"

// What the fragments of a chunk must be, worked out in the simplest way and without StripeGeometry.
namespace ballast::testing {

// The same bytes for the same seed. Fast enough for megabytes in an unoptimized test.
inline std::string SeededBytes(size_t bytes, uint64_t seed = 1) {
  Rng rng(seed);
  std::vector<uint64_t> words(4099);  // a prime, so that no two blocks or fragments are equal
  for (uint64_t& word : words) word = rng.Next();
  std::string out;
  while (out.size() < bytes) out.append(reinterpret_cast<const char*>(words.data()), 8 * 4099);
  out.resize(bytes);
  return out;
}

inline std::vector<std::string> FragmentsOf(absl::string_view chunk, ErasureProfile profile) {
  if (!profile.coded()) return {std::string(chunk)};
  const size_t piece = ((chunk.size() + profile.data - 1) / profile.data + 4095) / 4096 * 4096;
  std::vector<std::string> fragments(profile.fragments(), std::string(piece, '\0'));
  std::vector<const char*> data;
  std::vector<char*> parity;
  for (uint32_t i = 0; i < profile.data; ++i) {
    chunk.copy(fragments[i].data(), piece, i * piece);
    data.push_back(fragments[i].data());
  }
  for (uint32_t i = profile.data; i < profile.fragments(); ++i) {
    parity.push_back(fragments[i].data());
  }
  ReedSolomon::Encoder(profile.data, profile.data, profile.parity).Apply(data, parity, piece);
  fragments[profile.data - 1].resize(chunk.size() - (profile.data - 1) * piece);
  return fragments;
}

// Every valid profile with parity.
inline std::vector<ErasureProfile> CodedProfiles() {
  std::vector<ErasureProfile> profiles;
  for (uint32_t data = 2; data <= 8; ++data) {
    for (uint32_t parity = 1; parity <= 4 && parity <= data; ++parity) {
      profiles.push_back({data, parity});
    }
  }
  return profiles;
}

// Every set of `least` to `most` fragments, with bit i for fragment i.
inline std::vector<uint32_t> LossPatterns(ErasureProfile profile, uint32_t least, uint32_t most) {
  std::vector<uint32_t> patterns;
  for (uint32_t lost = 0; lost < 1u << profile.fragments(); ++lost) {
    const auto count = static_cast<uint32_t>(std::popcount(lost));
    if (count >= least && count <= most) patterns.push_back(lost);
  }
  return patterns;
}

}  // namespace ballast::testing
