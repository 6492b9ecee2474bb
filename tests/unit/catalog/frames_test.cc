// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/frames.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "common/base/rng.h"
#include "common/base/status_macros.h"
#include "gtest/gtest.h"

namespace ballast::s3::crypto {
namespace {

constexpr uint64_t kFrame = kFramePlainBytes;

Key DataKey() {
  std::string bytes;
  for (size_t i = 0; i < kKeyBytes; ++i) bytes += static_cast<char>(i);
  return *Key::FromBytes(bytes);
}

std::string Encrypt(absl::string_view plain, const std::string& header, size_t piece = 100'000) {
  Encryptor encryptor(DataKey(), header);
  const auto read = [&](char* out, size_t bytes) -> absl::StatusOr<size_t> {
    const size_t copied = plain.copy(out, bytes);
    plain.remove_prefix(copied);
    return copied;
  };
  std::string stored;
  for (std::string buffer(piece, '\0'); buffer.size() == piece; stored += buffer) {
    buffer.resize(*encryptor.Read(read, buffer.data(), piece));
  }
  return stored;
}

// An object of parts with these sizes.
struct Parts {
  explicit Parts(std::vector<uint64_t> part_sizes) : sizes(std::move(part_sizes)) {
    Rng rng(sizes.size());
    for (uint32_t i = 0; i < sizes.size(); ++i) {
      std::string part(sizes[i], '\0');
      for (char& c : part) c = static_cast<char>(rng.Next());
      plain += part;
      stored += Encrypt(part, NewFrameHeader(i + 1), sizes[i] / 2 + 7);
    }
  }

  SegmentMap Grouped() {
    return *SegmentMap::OfGroups(EncodeSegmentGroups(sizes), [this](uint64_t offset) {
      ++trailers_read;
      return stored.substr(offset, kTrailerBytes);
    });
  }

  // Leaves in `written` what came out, also after a failure.
  absl::Status Read(SegmentMap map, uint64_t offset, uint64_t bytes, size_t piece = 50'000) {
    written.clear();
    ASSIGN_OR_RETURN(auto decryptor, Decryptor::Open(DataKey(), std::move(map), offset, bytes));
    const absl::string_view range =
        absl::string_view(stored).substr(decryptor->stored_offset(), decryptor->stored_bytes());
    for (size_t at = 0; at < range.size(); at += piece) {
      RETURN_IF_ERROR(decryptor->Add(range.substr(at, piece), [&](absl::string_view out) {
        written.append(out.data(), out.size());
        return absl::OkStatus();
      }));
    }
    return absl::OkStatus();
  }
  absl::Status ReadAll() { return Read(SegmentMap::OfSizes(sizes), 0, plain.size()); }

  std::vector<uint64_t> sizes;
  std::string plain;
  std::string stored;
  std::string written;
  int trailers_read = 0;
};

// The expected bytes were computed from catalog/FORMATS.md with Python's cryptography.
TEST(FramesTest, WritesTheDocumentedBytes) {
  const std::string header = absl::HexStringToBytes("0000a2a3a4a5a6a7a8a9aaabacadaeaf");
  for (const size_t piece : {1, 16, 21, 45, 1000}) {
    EXPECT_EQ(absl::BytesToHexString(Encrypt("hello", header, piece)),
              "0000a2a3a4a5a6a7a8a9aaabacadaeaf"
              "12b6ddc3ba"
              "db9a730a4dd84cf2d547adffbf23ca5f"
              "0000000000000005");
  }
  const std::string two_frames = Encrypt(std::string(kFrame + 1, 'x'), header);
  EXPECT_EQ(absl::BytesToHexString(two_frames.substr(kFrameBytes + kFrameHeaderBytes)),
            "18ddea54c96944bed06bb36971471834340000000000010001");
}

TEST(FramesTest, SizesConvertInBothDirections) {
  for (const uint64_t size :
       {uint64_t{0}, uint64_t{1}, kFrame - 1, kFrame, kFrame + 1, 3 * kFrame}) {
    EXPECT_EQ(Parts({size}).stored.size(), SegmentStoredBytes(size));
    EXPECT_EQ(SegmentPlainBytes(SegmentStoredBytes(size)), size);
  }
  EXPECT_EQ(SegmentPlainBytes(SegmentStoredBytes(0) - 1), std::nullopt);
  EXPECT_EQ(SegmentPlainBytes(SegmentStoredBytes(kFrame) - 1), std::nullopt);
}

TEST(FramesTest, APartSentAgainHasOtherCiphertext) {
  const Parts first({100});
  const Parts second({100});
  ASSERT_EQ(first.plain, second.plain);
  EXPECT_NE(first.stored.substr(kFrameHeaderBytes, 100),
            second.stored.substr(kFrameHeaderBytes, 100));
}

TEST(FramesTest, ReadsEveryRangeBetweenBoundaries) {
  Parts object({0, kFrame + 1, 1, 0, 0, kFrame, 5 * kFrame - 1, 7, 0});
  std::vector<uint64_t> points;
  uint64_t start = 0;
  for (const uint64_t size : object.sizes) {
    for (uint64_t at = start; at <= start + size; at += kFrame) {
      points.insert(points.end(), {at - 1, at, at + 1});
    }
    start += size;
  }
  std::erase_if(points, [&](uint64_t at) { return at > object.plain.size(); });
  std::sort(points.begin(), points.end());
  points.erase(std::unique(points.begin(), points.end()), points.end());
  for (size_t i = 0; i < points.size(); ++i) {
    for (size_t j = i + 1; j < points.size(); ++j) {
      const uint64_t bytes = points[j] - points[i];
      const size_t piece = (i + j) % 2 == 0 ? 1 << 20 : 4099;
      ASSERT_TRUE(object.Read(SegmentMap::OfSizes(object.sizes), points[i], bytes, piece).ok());
      ASSERT_TRUE(object.written == object.plain.substr(points[i], bytes))
          << points[i] << " to " << points[j];
    }
  }
}

TEST(FramesTest, FindsTenThousandIrregularPartsByTheirTrailers) {
  std::vector<uint64_t> sizes(10'000);
  for (uint64_t i = 0; i < sizes.size(); ++i) sizes[i] = i % 997 == 0 ? kFrame + i : i * 7 % 31;
  Parts object(sizes);
  ASSERT_TRUE(object.Read(object.Grouped(), 0, object.plain.size()).ok());
  EXPECT_TRUE(object.written == object.plain);
  for (uint64_t offset = 1; offset + 300 < object.plain.size(); offset += 9973) {
    object.trailers_read = 0;
    ASSERT_TRUE(object.Read(object.Grouped(), offset, 300).ok());
    ASSERT_EQ(object.written, object.plain.substr(offset, 300));
    ASSERT_LE(object.trailers_read, 2 * 313);
  }
  EXPECT_LE(EncodeSegmentGroups(std::vector<uint64_t>(10'000, uint64_t{5} << 30)).size(), 1024u);
}

TEST(FramesTest, AnyChangedByteFailsAndNothingWrongIsWritten) {
  Parts object({20, 0, 33});
  for (char& byte : object.stored) {
    byte ^= 1;
    EXPECT_TRUE(absl::IsDataLoss(object.ReadAll())) << &byte - object.stored.data();
    EXPECT_EQ(object.written, "");
    byte ^= 1;
  }
  EXPECT_TRUE(object.ReadAll().ok());
}

TEST(FramesTest, RefusesReorderedFramesAndParts) {
  Parts frames({2 * kFrame});
  std::swap_ranges(&frames.stored[0], &frames.stored[kFrameBytes], &frames.stored[kFrameBytes]);
  EXPECT_TRUE(absl::IsDataLoss(frames.ReadAll()));
  Parts parts({10, 10});
  std::rotate(parts.stored.begin(), parts.stored.begin() + SegmentStoredBytes(10),
              parts.stored.end());
  EXPECT_TRUE(absl::IsDataLoss(parts.ReadAll()));
}

TEST(FramesTest, ASegmentCutAtAFrameNeverComesOutComplete) {
  Parts object({5 * kFrame});
  object.sizes = {4 * kFrame};
  object.plain.resize(4 * kFrame);
  object.stored.resize(SegmentStoredBytes(4 * kFrame) - kTrailerBytes);
  object.stored += EncodeTrailer(4 * kFrame);
  EXPECT_TRUE(absl::IsDataLoss(object.ReadAll()));
  EXPECT_LT(object.written.size(), object.plain.size());
}

TEST(FramesTest, RefusesDamagedGroupsAndTrailers) {
  for (const char* text :
       {"", "5", "5+39", "5+40,", "-5+40", "5+40+1", "18446744073709551615+41"}) {
    EXPECT_TRUE(absl::IsDataLoss(SegmentMap::OfGroups(text, nullptr).status())) << text;
  }
  for (const uint64_t size : {uint64_t{0}, uint64_t{9}, uint64_t{21}, UINT64_MAX}) {
    auto map = SegmentMap::OfGroups("20+80", [&](uint64_t) { return EncodeTrailer(size); });
    EXPECT_TRUE(absl::IsDataLoss(map->AtPlain(0).status())) << size;
  }
}

}  // namespace
}  // namespace ballast::s3::crypto
