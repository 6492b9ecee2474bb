// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/types/span.h"

namespace ballast {

// Computes fragments of a Reed-Solomon code from any k others, with ISA-L's vector instructions.
// Fragments 0..k-1 are the data. Fragment i >= k is the sum over j of data fragment j divided by
// (i XOR j), in GF(2^8) with the polynomial 0x11d. This Cauchy matrix is part of the stored format.
//
// It detects no damage: callers verify its inputs. The first one made in a process checks the library
// against known bytes, and CHECK-fails if they differ. Immutable and thread-safe.
class ReedSolomon {
 public:
  // `inputs`: the indexes of k different fragments, in the order of Apply's buffers. All are below 256.
  ReedSolomon(absl::Span<const uint32_t> inputs, absl::Span<const uint32_t> outputs);

  // From the data fragments to the `count` parity fragments that begin with index `first`.
  static ReedSolomon Encoder(uint32_t data_fragments, uint32_t first, uint32_t count);

  // Every buffer has `bytes` bytes, at the same offset of its fragment; at most 1 GiB.
  void Apply(absl::Span<const char* const> inputs, absl::Span<char* const> outputs,
             size_t bytes) const;

 private:
  struct Unchecked {};
  ReedSolomon(Unchecked, absl::Span<const uint32_t> inputs, absl::Span<const uint32_t> outputs);
  static bool PassesSelfTest();

  int inputs_;
  int outputs_;
  std::vector<unsigned char> tables_;  // depend on the processor, so they are never stored
};

}  // namespace ballast
