// SPDX-License-Identifier: Apache-2.0
#include "common/types/chunks/compressed_chunk.h"

#include <zstd.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>
#include <vector>

#include "absl/base/internal/endian.h"
#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/env/memory_budget.h"
#include "common/types/error.h"
#include "common/types/limits.h"

namespace ballast {
namespace {

constexpr absl::string_view kFrameIndexMagic = "BLSTZST1";
constexpr uint64_t kFrameEntryBytes = 8;
// Level 2 is a fifth slower. It shrinks logs and JSON no further, and source code by 6 %.
constexpr int kZstdLevel = 1;
// One more than the level's own, for whole frames. They are 1 % larger, and decompress up to a tenth faster.
constexpr int kWholeFrameMatchBytesMin = 7;
constexpr uint64_t kProbeSampleBytes = KiB(4);
constexpr uint64_t kProbeIntervalBytes = KiB(512);

// The working memory of libzstd: about 1 MiB.
struct ZstdState {
  std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> compressor{ZSTD_createCCtx(), ZSTD_freeCCtx};
  std::unique_ptr<ZSTD_DCtx, size_t (*)(ZSTD_DCtx*)> decompressor{ZSTD_createDCtx(), ZSTD_freeDCtx};
  std::unique_ptr<char[]> frame = std::make_unique_for_overwrite<char[]>(kFrameContentBytes);
};

// Lends a state for one frame and never across I/O, so their number follows the cores, not the transfers.
class ZstdPool {
 public:
  static ZstdPool& OfProcess() {
    static auto* const pool = new ZstdPool;
    return *pool;
  }

  size_t Run(absl::FunctionRef<size_t(ZstdState&)> step) {
    std::unique_ptr<ZstdState> state;
    {
      const absl::MutexLock lock(&mu_);
      while (idle_.empty()) returned_.Wait(&mu_);
      state = std::move(idle_.back());
      idle_.pop_back();
    }
    if (state == nullptr) state = std::make_unique<ZstdState>();
    CHECK(state->compressor != nullptr && state->decompressor != nullptr);
    const size_t result = step(*state);
    const absl::MutexLock lock(&mu_);
    idle_.push_back(std::move(state));
    returned_.Signal();
    return result;
  }

 private:
  // A state takes about 1 MiB.
  static size_t StatesMax() {
    const uint64_t by_memory = ProcessMemoryBudget().usable_bytes / MiB(64);
    return std::clamp<size_t>(
        std::min<uint64_t>(2 * static_cast<uint64_t>(ProcessCpuCount()), by_memory), 4, 64);
  }
  ZstdPool() : idle_(StatesMax()) {}

  absl::Mutex mu_;
  absl::CondVar returned_;
  std::vector<std::unique_ptr<ZstdState>> idle_ ABSL_GUARDED_BY(mu_);  // null: not yet needed
};

// The length of the verified frame in `out`, which has room for ZSTD_COMPRESSBOUND(content.size()).
// That of the content if compression does not save `saving_min` bytes.
size_t ShrinkFrame(absl::string_view content, uint64_t saving_min, char* out) {
  return ZstdPool::OfProcess().Run([&](ZstdState& zstd) {
    ZSTD_CCtx* const compressor = zstd.compressor.get();
    ZSTD_CCtx_setParameter(compressor, ZSTD_c_compressionLevel, kZstdLevel);
    ZSTD_CCtx_setParameter(compressor, ZSTD_c_minMatch,
                           content.size() == kFrameContentBytes ? kWholeFrameMatchBytesMin : 0);
    const size_t bytes = ZSTD_compress2(compressor, out, ZSTD_compressBound(content.size()),
                                        content.data(), content.size());
    const bool usable = ZSTD_isError(bytes) == 0 && bytes + saving_min <= content.size() &&
                        ZSTD_decompressDCtx(zstd.decompressor.get(), zstd.frame.get(),
                                            kFrameContentBytes, out, bytes) == content.size() &&
                        content == absl::string_view(zstd.frame.get(), content.size());
    return usable ? bytes : content.size();
  });
}

void AppendIndexWord(uint64_t word, std::string& index) {
  for (int shift = 0; shift < 32; shift += 8) index.push_back(static_cast<char>(word >> shift));
}

uint32_t IndexWordAt(absl::string_view index, uint64_t offset) {
  return absl::little_endian::Load32(index.data() + offset);
}

std::string IndexFooter(const CompressedChunk& chunk, absl::string_view entries) {
  std::string footer;
  AppendIndexWord(chunk.content_bytes, footer);
  AppendIndexWord(chunk.content_crc32c.value, footer);
  AppendIndexWord(ComputeCrc32c(entries).value, footer);
  return absl::StrCat(footer, kFrameIndexMagic);
}

absl::Status DamagedCompressedChunk(absl::string_view part) {
  return MakeError(v1::REASON_CHECKSUM_MISMATCH,
                   absl::StrCat("a compressed chunk has an invalid ", part));
}

}  // namespace

bool CompressedChunk::valid() const {
  return content_bytes <= kChunkBytesMax && stored_bytes < content_bytes &&
         index_bytes() < stored_bytes;
}

absl::StatusOr<FrameIndex> FrameIndex::Parse(const CompressedChunk& chunk,
                                             absl::string_view bytes) {
  if (!chunk.valid() || bytes.size() != chunk.index_bytes()) {
    return DamagedCompressedChunk("length");
  }
  const absl::string_view entries = bytes.substr(0, chunk.frame_count() * kFrameEntryBytes);
  if (bytes.substr(entries.size()) != IndexFooter(chunk, entries)) {
    return DamagedCompressedChunk("index");
  }
  FrameIndex index(chunk, entries);
  uint64_t end = 0;
  Crc32c crc32c;
  for (uint64_t offset = 0; offset < chunk.content_bytes; offset += kFrameContentBytes) {
    const CompressedFrame frame = index.FrameAt(offset);
    if (frame.stored_bytes == 0 || frame.stored_bytes > frame.content_bytes) {
      return DamagedCompressedChunk("frame length");
    }
    end += frame.stored_bytes;
    crc32c = ConcatCrc32c(crc32c, frame.content_crc32c, frame.content_bytes);
  }
  if (end != chunk.index_offset() || crc32c != chunk.content_crc32c) {
    return DamagedCompressedChunk("index");
  }
  return index;
}

CompressedFrame FrameIndex::FrameAt(uint64_t content_offset) const {
  CHECK_LT(content_offset, chunk_.content_bytes);
  const uint64_t number = content_offset / kFrameContentBytes;
  const uint64_t entry = number * kFrameEntryBytes;
  CompressedFrame frame;
  frame.stored_offset = number == 0 ? 0 : IndexWordAt(bytes_, entry - kFrameEntryBytes);
  frame.stored_bytes = IndexWordAt(bytes_, entry) - frame.stored_offset;
  frame.content_offset = number * kFrameContentBytes;
  frame.content_bytes = std::min(kFrameContentBytes, chunk_.content_bytes - frame.content_offset);
  frame.content_crc32c = Crc32c{IndexWordAt(bytes_, entry + 4)};
  return frame;
}

absl::Status DecompressFrame(const CompressedFrame& frame, absl::string_view stored, char* out) {
  const auto decompress = [&](ZstdState& zstd) {
    return ZSTD_decompressDCtx(zstd.decompressor.get(), out, frame.content_bytes, stored.data(),
                               stored.size());
  };
  const size_t bytes = stored.size() == frame.content_bytes ? stored.copy(out, stored.size())
                                                            : ZstdPool::OfProcess().Run(decompress);
  if (bytes != frame.content_bytes || ComputeCrc32c({out, bytes}) != frame.content_crc32c) {
    return DamagedCompressedChunk(absl::StrCat("frame at byte ", frame.stored_offset));
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> LooksCompressible(uint64_t content_bytes, ReadContent read,
                                       uint64_t samples_max) {
  const uint64_t count = std::min(CeilDiv(content_bytes, kProbeIntervalBytes), samples_max);
  const uint64_t bytes = std::min(content_bytes, kProbeSampleBytes);
  std::array<char, kProbeSampleBytes> sample;
  std::array<char, ZSTD_COMPRESSBOUND(kProbeSampleBytes)> shrunk;
  uint64_t saved = 0;
  for (uint64_t i = 0; i < count; ++i) {
    // In the middle of its share: headers and trailers are not typical of a file.
    const uint64_t offset = (content_bytes - bytes) * (2 * i + 1) / (2 * count) / bytes * bytes;
    RETURN_IF_ERROR(read(offset, sample.data(), bytes));
    saved += bytes - ShrinkFrame({sample.data(), bytes}, 1, shrunk.data());
    if (saved * 8 >= count * bytes) return true;
  }
  return false;
}

absl::StatusOr<std::optional<CompressedChunk>> CompressChunk(uint64_t content_bytes,
                                                             ReadContent read, WriteStored write) {
  CHECK_LE(content_bytes, kChunkBytesMax);
  CompressedChunk chunk;
  chunk.content_bytes = content_bytes;
  const auto append = [&](absl::string_view bytes) {
    chunk.stored_crc32c = ExtendCrc32c(chunk.stored_crc32c, bytes);
    return write(std::exchange(chunk.stored_bytes, chunk.stored_bytes + bytes.size()), bytes);
  };
  const uint64_t frame_bytes = std::min(content_bytes, kFrameContentBytes);
  const auto input = std::make_unique_for_overwrite<char[]>(frame_bytes);
  const auto output = std::make_unique_for_overwrite<char[]>(ZSTD_compressBound(frame_bytes));
  std::string index;
  for (uint64_t offset = 0; offset < content_bytes; offset += kFrameContentBytes) {
    const absl::string_view content(input.get(), std::min(frame_bytes, content_bytes - offset));
    RETURN_IF_ERROR(read(offset, input.get(), content.size()));
    const Crc32c crc32c = ComputeCrc32c(content);
    chunk.content_crc32c = ConcatCrc32c(chunk.content_crc32c, crc32c, content.size());
    // Any one frame that shrinks makes room for the index.
    const uint64_t saving_min = std::max<uint64_t>(content.size() / 8, chunk.index_bytes() + 1);
    const size_t bytes = ShrinkFrame(content, saving_min, output.get());
    RETURN_IF_ERROR(append({bytes < content.size() ? output.get() : input.get(), bytes}));
    AppendIndexWord(chunk.stored_bytes, index);
    AppendIndexWord(crc32c.value, index);
  }
  if (chunk.stored_bytes == content_bytes) return std::optional<CompressedChunk>();
  RETURN_IF_ERROR(append(index + IndexFooter(chunk, index)));
  return std::optional(chunk);
}

std::optional<CompressedChunk> CompressChunk(std::string& bytes) {
  const auto read = [&](uint64_t offset, char* out, size_t count) {
    bytes.copy(out, count, offset);
    return absl::OkStatus();
  };
  const auto write = [&](uint64_t offset, absl::string_view stored) {
    stored.copy(bytes.data() + offset, stored.size());
    return absl::OkStatus();
  };
  const std::optional<CompressedChunk> chunk = *CompressChunk(bytes.size(), read, write);
  if (chunk.has_value()) bytes.resize(chunk->stored_bytes);
  return chunk;
}

}  // namespace ballast
