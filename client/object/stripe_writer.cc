// SPDX-License-Identifier: Apache-2.0
#include "client/object/stripe_writer.h"

#include <algorithm>
#include <cstring>
#include <vector>

#include "client/object/write_memory.h"
#include "common/base/check.h"
#include "common/base/reed_solomon.h"
#include "common/base/status_macros.h"
#include "common/types/stripe.h"

namespace ballast::client {
namespace {

// Of each fragment. A step stays in the processor's cache while it is encoded, checksummed and sent.
constexpr uint64_t kStripeStepBytes = KiB(256);

class StripeWrite {
 public:
  StripeWrite(const StripeInput& input, v1::Stripe& stripe)
      : input_(input),
        stripe_(stripe),
        geometry_{ErasureProfile::Of(stripe), input.length_bytes},
        profile_(geometry_.profile),
        piece_bytes_(geometry_.piece_bytes()),
        encoder_(ReedSolomon::Encoder(profile_.data, profile_.data, profile_.parity)),
        buffer_(input.memory != nullptr ? profile_.parity * piece_bytes_
                                        : profile_.fragments() * kStripeStepBytes) {}

  StripeWriteResult Run(ChunkTransport& transport, const ChunkWriteRequest& options) {
    absl::Status status = Open(transport, options);
    for (uint64_t offset = 0; status.ok() && offset < piece_bytes_; offset += kStripeStepBytes) {
      status = Step(offset, std::min(kStripeStepBytes, piece_bytes_ - offset));
    }
    std::vector<uint32_t> checksums;
    for (uint32_t i = 0; status.ok() && i < profile_.fragments(); ++i) {
      status = Blame(i, feeds_[i].upload().Wait());
      checksums.push_back(feeds_[i].crc32c().value);
      stripe_.mutable_fragments(static_cast<int>(i))->set_crc32c(checksums.back());
    }
    if (status.ok()) {
      stripe_.set_length_bytes(static_cast<uint32_t>(input_.length_bytes));
      stripe_.set_crc32c(CombineFragments(geometry_, checksums));
    }
    return {status, failed_fragment_};
  }

 private:
  absl::Status Blame(uint32_t index, absl::Status status) {
    if (!status.ok()) failed_fragment_ = static_cast<int>(index);
    return status;
  }

  std::shared_ptr<const char> MemoryOf(uint32_t index) const {
    if (input_.memory == nullptr) return nullptr;
    if (index < profile_.data) return {input_.memory, input_.memory.get() + index * piece_bytes_};
    return buffer_.Share((index - profile_.data) * piece_bytes_);
  }

  absl::Status Open(ChunkTransport& transport, ChunkWriteRequest request) {
    request.group = std::make_shared<WriteGroup>();
    for (const auto& fragment : stripe_.fragments())
      request.group->servers.push_back(fragment.replicas(0));
    for (uint32_t i = 0; i < profile_.fragments(); ++i) {
      const v1::Stripe::Fragment& fragment = stripe_.fragments(static_cast<int>(i));
      request.handle = ChunkHandle(fragment.handle());
      request.chain = {fragment.replicas(0)};
      request.length_hint_bytes = geometry_.FragmentBytes(i);
      request.data = MemoryOf(i);
      request.rarely_read = i >= profile_.data;
      absl::StatusOr<std::unique_ptr<ChunkUpload>> upload = transport.OpenWrite(request);
      RETURN_IF_ERROR(Blame(i, upload.status()));
      feeds_.emplace_back(*std::move(upload));
    }
    return absl::OkStatus();
  }

  // Encodes and sends `bytes` at `offset` of every fragment.
  absl::Status Step(uint64_t offset, uint64_t bytes) {
    const bool in_memory = input_.memory != nullptr;
    std::vector<const char*> data(profile_.data);
    std::string padded;
    for (uint32_t i = 0; i < profile_.data; ++i) {
      const uint64_t stored = geometry_.StoredBytes(i, offset, bytes);
      const uint64_t from = i * piece_bytes_ + offset;
      char* const room = in_memory ? nullptr : buffer_.data() + i * kStripeStepBytes;
      if (stored > 0) {
        if (!in_memory) RETURN_IF_ERROR(input_.read(from, room, stored));
        data[i] = in_memory ? input_.memory.get() + from : room;
        RETURN_IF_ERROR(Send(i, {data[i], stored}));
      }
      if (stored < bytes) {  // only the last data fragment
        padded.assign(bytes, '\0');
        if (stored > 0) std::memcpy(padded.data(), data[i], stored);
        data[i] = padded.data();
      }
    }
    std::vector<char*> parity(profile_.parity);
    for (uint32_t i = 0; i < profile_.parity; ++i) {
      parity[i] = buffer_.data() +
                  (in_memory ? i * piece_bytes_ + offset : (profile_.data + i) * kStripeStepBytes);
    }
    encoder_.Apply(data, parity, bytes);
    for (uint32_t i = 0; i < profile_.parity; ++i) {
      RETURN_IF_ERROR(Send(profile_.data + i, {parity[i], bytes}));
    }
    return absl::OkStatus();
  }

  absl::Status Send(uint32_t index, absl::string_view bytes) {
    ChunkFeed& feed = feeds_[index];
    const bool last = feed.length_bytes() + bytes.size() == geometry_.FragmentBytes(index);
    return Blame(index, feed.Append(bytes, last));
  }

  const StripeInput& input_;
  v1::Stripe& stripe_;
  const StripeGeometry geometry_;
  const ErasureProfile profile_;
  const uint64_t piece_bytes_;
  const ReedSolomon encoder_;
  // For input in memory, the whole parity fragments; otherwise one step of each fragment.
  const WriteMemory buffer_;
  std::vector<ChunkFeed> feeds_;
  std::optional<int> failed_fragment_;
};

}  // namespace

StripeWriteResult WriteStripe(ChunkTransport& transport, const ChunkWriteRequest& options,
                              const StripeInput& input, v1::Stripe& stripe) {
  CHECK(ErasureProfile::Of(stripe).coded());
  return StripeWrite(input, stripe).Run(transport, options);
}

}  // namespace ballast::client
