// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio/shards.h"

#include <highwayhash/highwayhash_target.h>
#include <highwayhash/instruction_sets.h>
#include <isa-l/erasure_code.h>

#include <bit>
#include <vector>

#include "common/base/check.h"

namespace ballast::s3::importer::minio {
namespace {

static_assert(std::endian::native == std::endian::little);
alignas(32) constexpr highwayhash::HHKey kHashKey = {0xcd8a238efa34e74b, 0x528596bbe6833e26,
                                                     0x14449fa35d930f04, 0xa036de22139de097};
constexpr size_t kTableBytes = 32;  // of ISA-L, for each coefficient

// Appends 1, x, x^2 and so on.
void AppendPowers(uint32_t x, size_t count, std::vector<unsigned char>& matrix) {
  unsigned char power = 1;
  for (size_t i = 0; i < count; ++i) {
    matrix.push_back(power);
    power = gf_mul(power, static_cast<unsigned char>(x));
  }
}

}  // namespace

std::string HashOfShard(absl::string_view shard) {
  alignas(32) highwayhash::HHResult256 hash;
  highwayhash::InstructionSets::Run<highwayhash::HighwayHash>(kHashKey, shard.data(), shard.size(),
                                                              &hash);
  return {reinterpret_cast<const char*>(hash), kShardHashBytes};
}

// The shards are the values of one polynomial at their indexes.
void ComputeShard(absl::Span<const KnownShard> known, uint32_t index, size_t shard_bytes,
                  char* out) {
  const size_t count = known.size();
  std::vector<unsigned char> matrix;
  std::vector<unsigned char*> inputs;
  for (const KnownShard& shard : known) {
    AppendPowers(shard.index, count, matrix);
    inputs.push_back(reinterpret_cast<unsigned char*>(const_cast<char*>(shard.bytes)));
  }
  std::vector<unsigned char> inverse(matrix.size());
  const int singular = gf_invert_matrix(matrix.data(), inverse.data(), static_cast<int>(count));
  CHECK(singular == 0);
  std::vector<unsigned char> powers;
  AppendPowers(index, count, powers);
  std::vector<unsigned char> coefficients(count);
  for (size_t column = 0; column < count; ++column) {
    for (size_t row = 0; row < count; ++row) {
      coefficients[column] ^= gf_mul(powers[row], inverse[row * count + column]);
    }
  }
  std::vector<unsigned char> tables(count * kTableBytes);
  ec_init_tables(static_cast<int>(count), 1, coefficients.data(), tables.data());
  auto* output = reinterpret_cast<unsigned char*>(out);
  ec_encode_data(static_cast<int>(shard_bytes), static_cast<int>(count), 1, tables.data(),
                 inputs.data(), &output);
}

}  // namespace ballast::s3::importer::minio
