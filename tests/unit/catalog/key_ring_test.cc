// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/envelope.h"

#include <string>

#include "absl/strings/match.h"
#include "common/types/limits.h"
#include "gtest/gtest.h"

namespace ballast::s3::crypto {
namespace {

// The examples of catalog/FORMATS.md, computed with Python's cryptography.
constexpr char kRingText[] =
    "ballast key ring, format 1\n"
    "master key-file b75d5bb1adf60bc7\n"
    "key ee8a543df422da19 1798250000000 "
    "sLGys7S1tre4ubq7vL2+vy6nCZbgWe+GuHRigSZuI2zg21b+eBy/qWdWeqTIrRZ3AZWcncEFfQSl65BeQkEkSA==\n";
constexpr char kEnvelopeText[] =
    "1 ring ee8a543df422da19 "
    "sLGys7S1tre4ubq7vL2+vw0nRwMbZKkpr+33BsuHPhST0dJFSAbpytd8X7bk2GVBqgmy3zgyTZhJ3s2XE0+OCA==";

Key CountingKey(char first) {
  std::string bytes;
  while (bytes.size() < kKeyBytes) bytes += first++;
  return *Key::FromBytes(bytes);
}

TEST(KeyRingTest, OpensTheDocumentedRingAndEnvelope) {
  const auto wrapped = WrappedRing::Parse(kRingText);
  ASSERT_TRUE(wrapped.ok());
  EXPECT_EQ(wrapped->Encode(), kRingText);
  EXPECT_EQ(wrapped->master_fingerprint, CountingKey(0x40).Fingerprint());
  const auto ring = wrapped->Open(CountingKey(0x40));
  ASSERT_TRUE(ring.ok());
  const auto envelope = Envelope::Parse(kEnvelopeText);
  ASSERT_TRUE(envelope.ok());
  EXPECT_EQ(envelope->Encode(), kEnvelopeText);
  EXPECT_EQ(envelope->ring_key_id(), ring->back().id);
  EXPECT_EQ(envelope->Open(ring->back().key).value().Reveal(), CountingKey(0).Reveal());
}

TEST(KeyRingTest, OnlyTheWrappingKeyOpens) {
  const Key key = Key::Random();
  const KeyRing ring = {RingKey::Generate(1), RingKey::Generate(2)};
  const auto wrapped =
      WrappedRing::Parse(WrappedRing::Of(ring, {MasterKey::Source::kSealingKey, key}).Encode());
  EXPECT_EQ(wrapped->Open(key)->back().key.Reveal(), ring.back().key.Reveal());
  EXPECT_TRUE(absl::IsDataLoss(wrapped->Open(Key::Random()).status()));
  const auto envelope = Envelope::Parse(Envelope::ForCustomer(CountingKey(0), key).Encode());
  EXPECT_TRUE(envelope->is_customer());
  EXPECT_TRUE(envelope->Open(key).has_value());
  EXPECT_FALSE(envelope->Open(Key::Random()).has_value());
  EXPECT_EQ(Unwrap(key, "another purpose", Wrap(key, "purpose", "value")), std::nullopt);
}

TEST(KeyRingTest, AFullRingFitsIntoMetadata) {
  const KeyRing ring(kRingKeysMax, RingKey::Generate(9'999'999'999'999));
  const std::string text =
      WrappedRing::Of(ring, {MasterKey::Source::kSealingKey, Key::Random()}).Encode();
  EXPECT_LE(text.size() + 64, kUserMetadataBytesMax);
  EXPECT_EQ(WrappedRing::Parse(text)->entries.size(), kRingKeysMax);
}

TEST(KeyRingTest, RefusesTruncatedRecords) {
  const std::string ring = kRingText;
  for (size_t size = 0; size < ring.size(); ++size) {
    EXPECT_TRUE(absl::IsDataLoss(WrappedRing::Parse(ring.substr(0, size)).status())) << size;
  }
  const std::string envelope = kEnvelopeText;
  for (size_t size = 0; size < envelope.find('='); ++size) {
    EXPECT_TRUE(absl::IsDataLoss(Envelope::Parse(envelope.substr(0, size)).status())) << size;
  }
  EXPECT_FALSE(Envelope::Parse("2" + envelope.substr(1)).ok());
}

TEST(KeyRingTest, AKeyFileHasOneKeyPerLineAndIsNeverQuoted) {
  const auto keys =
      ParseFileKeys("# new\n" + std::string(64, 'A') + "\r\n\n" + std::string(64, '0'));
  ASSERT_EQ(keys->size(), 2u);
  EXPECT_EQ(keys->front().key.Reveal(), std::string(32, '\xaa'));
  EXPECT_FALSE(ParseFileKeys("# nothing\n").ok());
  const absl::Status status = ParseFileKeys("\n" + std::string(63, '7')).status();
  EXPECT_TRUE(absl::StartsWith(status.message(), "line 2 "));
  EXPECT_FALSE(absl::StrContains(status.message(), "777"));
}

}  // namespace
}  // namespace ballast::s3::crypto
