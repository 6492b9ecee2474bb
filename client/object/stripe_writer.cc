// SPDX-License-Identifier: Apache-2.0
#include "client/object/stripe_writer.h"

#include <algorithm>
#include <atomic>
#include <cstring>
#include <thread>
#include <vector>

#include "common/base/check.h"
#include "common/base/reed_solomon.h"
#include "common/base/status_macros.h"
#include "common/env/optional_thread.h"
#include "common/types/error.h"
#include "common/types/stripe.h"

namespace ballast::client {
namespace {

// k inputs of this length stay in the processor's cache.
constexpr uint64_t kEncodeStepBytes = KiB(64);

class StripeWrite {
 public:
  StripeWrite(ChunkTransport& transport, const ChunkWriteRequest& options, const StripeInput& input,
              v1::Stripe& stripe)
      : transport_(transport),
        options_(options),
        input_(input),
        stripe_(stripe),
        geometry_{ErasureProfile::Of(stripe), input.length_bytes},
        checksums_(geometry_.profile.fragments()),
        encoded_from_(geometry_.profile.parity, std::vector<Crc32c>(geometry_.profile.data)) {}

  StripeWriteResult Run() {
    const ErasureProfile profile = geometry_.profile;
    CHECK(profile.data > 0);
    std::vector<std::thread> threads;
    for (uint32_t i = 0; i + 1 < profile.fragments(); ++i) {
      if (i == profile.data) EncodeInMemory();
      if (!TryStartThread(threads, [this, i] { WriteFragment(i); })) WriteFragment(i);
    }
    if (profile.parity == 1) EncodeInMemory();
    WriteFragment(profile.fragments() - 1);
    for (std::thread& thread : threads) thread.join();
    if (!failed_ && !ReadTheSame()) {
      Fail(absl::FailedPreconditionError(
               "the source changed while it was being stored; nothing was stored"),
           std::nullopt);
    }
    stripe_.set_length_bytes(static_cast<uint32_t>(input_.length_bytes));
    stripe_.set_crc32c(CombineFragments(geometry_, checksums_));
    for (int i = 0; i < stripe_.fragments_size(); ++i)
      stripe_.mutable_fragments(i)->set_crc32c(checksums_[i]);
    return result_;
  }

 private:
  void EncodeInMemory() {
    if (input_.memory == nullptr) return;
    const ErasureProfile profile = geometry_.profile;
    const uint64_t piece = geometry_.piece_bytes();
    parity_.reset(new char[profile.parity * piece]);
    const ReedSolomon encoder = ReedSolomon::Encoder(profile.data, profile.data, profile.parity);
    const auto encode = [&](uint64_t offset, uint64_t bytes, const char* last) {
      std::vector<const char*> inputs(profile.data, last);
      std::vector<char*> outputs(profile.parity);
      for (uint32_t i = 0; i + 1 < profile.data; ++i)
        inputs[i] = input_.memory.get() + i * piece + offset;
      for (uint32_t i = 0; i < profile.parity; ++i) outputs[i] = parity_.get() + i * piece + offset;
      encoder.Apply(inputs, outputs, bytes);
    };
    const uint64_t stored = geometry_.FragmentBytes(profile.data - 1);
    encode(0, stored, input_.memory.get() + (profile.data - 1) * piece);
    if (stored < piece) encode(stored, piece - stored, std::string(piece - stored, '\0').data());
  }

  absl::Status EncodeFromInput(uint32_t index, uint64_t offset, char* out, size_t bytes) {
    const uint32_t count = geometry_.profile.data;
    const ReedSolomon encoder = ReedSolomon::Encoder(count, index, 1);
    const std::unique_ptr<char[]> scratch(new char[count * kEncodeStepBytes]);
    std::vector<const char*> inputs(count);
    for (uint64_t done = 0; done < bytes; done += kEncodeStepBytes) {
      const uint64_t step = std::min<uint64_t>(kEncodeStepBytes, bytes - done);
      for (uint32_t i = 0; i < count; ++i) {
        char* const data = scratch.get() + i * kEncodeStepBytes;
        const uint64_t stored = geometry_.StoredBytes(i, offset + done, step);
        if (stored > 0)
          RETURN_IF_ERROR(input_.read(i * geometry_.piece_bytes() + offset + done, data, stored));
        std::memset(data + stored, 0, step - stored);
        Crc32c& crc = encoded_from_[index - count][i];
        crc = ExtendCrc32c(crc, {data, stored});
        inputs[i] = data;
      }
      encoder.Apply(inputs, {out + done}, step);
    }
    return absl::OkStatus();
  }

  // Whether each parity fragment was computed from the data fragments that were stored.
  bool ReadTheSame() const {
    return input_.memory != nullptr ||
           std::all_of(encoded_from_.begin(), encoded_from_.end(),
                       [&](const std::vector<Crc32c>& read) {
                         return std::equal(read.begin(), read.end(), checksums_.begin(),
                                           [](Crc32c a, uint32_t b) { return a.value == b; });
                       });
  }

  std::shared_ptr<const char> MemoryOf(uint32_t index) const {
    if (input_.memory == nullptr) return nullptr;
    const uint32_t data = geometry_.profile.data;
    const uint64_t piece = geometry_.piece_bytes();
    if (index < data) return {input_.memory, input_.memory.get() + index * piece};
    return {parity_, parity_.get() + (index - data) * piece};
  }

  void WriteFragment(uint32_t index) {
    const v1::Stripe::Fragment& fragment = stripe_.fragments(static_cast<int>(index));
    ChunkWriteRequest request = options_;
    request.handle = ChunkHandle(fragment.handle());
    request.chain = {fragment.replicas(0)};
    request.length_hint_bytes = geometry_.FragmentBytes(index);
    request.data = MemoryOf(index);
    uint64_t given = 0;
    const auto source = [&](char* out, size_t most) -> absl::StatusOr<size_t> {
      if (failed_) return absl::CancelledError("another fragment has failed");
      const size_t bytes = std::min<uint64_t>(most, request.length_hint_bytes - given);
      absl::Status status;
      if (request.data != nullptr) {
        std::memcpy(out, request.data.get() + given, bytes);
      } else if (index < geometry_.profile.data) {
        status = input_.read(index * geometry_.piece_bytes() + given, out, bytes);
      } else {
        status = EncodeFromInput(index, given, out, bytes);
      }
      if (!status.ok()) {
        Fail(status, std::nullopt);
        return status;
      }
      given += bytes;
      return bytes;
    };
    const absl::StatusOr<ChunkWriteResult> written = transport_.WriteChunk(request, source);
    if (!written.ok()) return Fail(written.status(), index);
    if (written->length_bytes != request.length_hint_bytes) {
      return Fail(absl::InternalError("a fragment was stored with another length"), index);
    }
    checksums_[index] = written->crc32c.value;
  }

  // Only the first failure is a cause.
  void Fail(const absl::Status& status, std::optional<int> fragment) {
    if (!failed_.exchange(true)) result_ = {status, fragment};
  }

  ChunkTransport& transport_;
  const ChunkWriteRequest& options_;
  const StripeInput& input_;
  v1::Stripe& stripe_;
  const StripeGeometry geometry_;
  std::shared_ptr<char[]> parity_;
  // Each element is written by the thread of its fragment.
  std::vector<uint32_t> checksums_;
  std::vector<std::vector<Crc32c>> encoded_from_;  // by parity fragment and data fragment
  std::atomic<bool> failed_{false};
  StripeWriteResult result_;
};

}  // namespace

StripeWriteResult WriteStripe(ChunkTransport& transport, const ChunkWriteRequest& options,
                              const StripeInput& input, v1::Stripe& stripe) {
  return StripeWrite(transport, options, input, stripe).Run();
}

}  // namespace ballast::client
