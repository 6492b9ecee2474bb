// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/container_format.h"

#include "absl/strings/escaping.h"
#include "gtest/gtest.h"

namespace ballast::chunkserver {
namespace {

v1::StripeLabel ExampleLabel() {
  v1::StripeLabel label;
  label.set_chunk_handle(0x0007000000000001);
  label.set_length_bytes(1 << 20);
  label.set_first_fragment(0x0007000000000010);
  label.set_data_fragments(2);
  label.set_parity_fragments(1);
  for (const uint32_t crc32c : {0xa1, 0xb2, 0xc3}) label.add_crc32c(crc32c);
  return label;
}

TEST(LabelFormatTest, TheRecordIsThatOfTheDocument) {
  const std::string record = EncodeLabel(ChunkHandle(0x0007000000000011), ExampleLabel());
  EXPECT_EQ(absl::BytesToHexString(record.substr(0, 44)),
            "1100000000000700010000000000070010000000000007000000100001020100"
            "a1000000b2000000c3000000");
  EXPECT_EQ(DecodeLabel(record).value_or(v1::StripeLabel()).SerializeAsString(),
            ExampleLabel().SerializeAsString());
}

TEST(LabelFormatTest, AnyDamagedByteVoidsTheRecord) {
  for (size_t at = 0; at < kLabelRecordBytes; ++at) {
    std::string record = EncodeLabel(ChunkHandle(0x0007000000000011), ExampleLabel());
    record[at] ^= 1;
    EXPECT_FALSE(DecodeLabel(record).has_value()) << at;
  }
}

TEST(LabelFormatTest, ALabelIsOnlyForTheFragmentsOfItsStripe) {
  EXPECT_FALSE(ValidateLabel(ChunkHandle(0x000700000000000f), ExampleLabel()).ok());
  EXPECT_TRUE(ValidateLabel(ChunkHandle(0x0007000000000012), ExampleLabel()).ok());
  EXPECT_FALSE(ValidateLabel(ChunkHandle(0x0007000000000013), ExampleLabel()).ok());
}

}  // namespace
}  // namespace ballast::chunkserver
