// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/bulk/bulk_frame.h"

#include <endian.h>

#include <cstdint>
#include <cstring>
#include <string>

#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"

namespace ballast {
namespace {

// Little-endian.
struct FrameLengths {
  uint32_t header_bytes = 0;
  uint32_t data_bytes = 0;
};

}  // namespace

absl::Status SendFrame(ByteStream& stream, const v1::BulkFrame& header, absl::string_view data) {
  std::string front(sizeof(FrameLengths), '\0');
  if (!header.AppendToString(&front)) return absl::InternalError("a frame's header is invalid");
  const size_t header_bytes = front.size() - sizeof(FrameLengths);
  CHECK_LE(data.size(), kBulkPayloadBytesMax);
  if (header_bytes > kBulkHeaderBytesMax)
    return absl::InternalError("a frame's header is too long");
  const FrameLengths lengths = {htole32(static_cast<uint32_t>(header_bytes)),
                                htole32(static_cast<uint32_t>(data.size()))};
  std::memcpy(front.data(), &lengths, sizeof lengths);
  return stream.Write({front, data});
}

absl::StatusOr<size_t> ReceiveFrame(ByteStream& stream, v1::BulkFrame& header) {
  FrameLengths lengths;
  RETURN_IF_ERROR(stream.ReadExactly(reinterpret_cast<char*>(&lengths), sizeof lengths));
  const size_t header_bytes = le32toh(lengths.header_bytes);
  const size_t data_bytes = le32toh(lengths.data_bytes);
  if (header_bytes > kBulkHeaderBytesMax || data_bytes > kBulkPayloadBytesMax) {
    return absl::InternalError("the peer sent a frame that is too long");
  }
  char text[kBulkHeaderBytesMax];
  RETURN_IF_ERROR(stream.ReadExactly(text, header_bytes));
  if (!header.ParseFromArray(text, static_cast<int>(header_bytes))) {
    return absl::InternalError("the peer sent a malformed frame");
  }
  return data_bytes;
}

absl::Status ReceiveGreeting(ByteStream& stream, absl::string_view greeting) {
  std::string received(greeting.size(), '\0');
  RETURN_IF_ERROR(stream.ReadExactly(received.data(), received.size()));
  if (received == kBulkBusyGreeting) return absl::ResourceExhaustedError("too many connections");
  return received == greeting ? absl::OkStatus()
                              : absl::UnimplementedError("the peer uses another protocol");
}

}  // namespace ballast
