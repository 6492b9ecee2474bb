// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "common/base/crc.h"
#include "services/master/metadata/chunks/stripe_table.h"
#include "tests/support/coded_chunk.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"

// One chunk of real bytes, so that the checksums of all its layouts agree.
namespace ballast::master {

inline constexpr uint32_t kSampleBytes = MiB(1) + 5;

inline const std::string& SampleChunk() {
  static const std::string kChunk = ::ballast::testing::SeededBytes(kSampleBytes);
  return kChunk;
}

inline TestMachine::Chunk SampleAt(uint64_t sequence, uint64_t position = 0) {
  return {sequence, position, kSampleBytes, ComputeCrc32c(SampleChunk()).value};
}

// Fragment i is on server i + 1. Of 1+0, the replicas are on servers 1 and 2.
inline mlog::SealedStripe SampleStripe(uint64_t first, ErasureProfile profile) {
  mlog::SealedStripe stripe;
  *stripe.mutable_layout() = ToLogged(StripeLayout{first, profile});
  for (const std::string& fragment : ::ballast::testing::FragmentsOf(SampleChunk(), profile)) {
    stripe.add_crc32c(ComputeCrc32c(fragment).value);
    stripe.add_server_indexes(stripe.crc32c_size());
  }
  if (!profile.coded()) stripe.add_server_indexes(2);
  return stripe;
}

inline mlog::SealedChunk SealedSample(const TestMachine::Chunk& chunk, uint64_t first,
                                      ErasureProfile profile) {
  mlog::SealedChunk sealed = TestMachine::ToSealed(chunk, {});
  *sealed.mutable_stripe() = SampleStripe(first, profile);
  return sealed;
}

}  // namespace ballast::master
