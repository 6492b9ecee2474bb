// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/stripe_assembler.h"

#include <algorithm>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "common/base/reed_solomon.h"
#include "common/types/error.h"
#include "services/chunkserver/control/bundle_assembler.h"

namespace ballast::chunkserver {
namespace {

using Done = StripeAssembler::Done;

// Returns `count` callbacks. `done` runs after the last of them, with the first error.
std::vector<Done> SplitDone(size_t count, Done done) {
  struct Shared {
    absl::Mutex mu;
    size_t left = 0;
    absl::Status status;
    Done done;
  };
  const auto shared = std::make_shared<Shared>();
  shared->left = count;
  shared->done = std::move(done);
  std::vector<Done> parts(count);
  for (Done& part : parts) {
    part = [shared](const absl::Status& status) {
      {
        absl::MutexLock lock(&shared->mu);
        shared->status.Update(status);
        if (--shared->left > 0) return;
      }
      std::exchange(shared->done, nullptr)(shared->status);
    };
  }
  return parts;
}

std::unique_ptr<char[]> Uninitialized(uint64_t bytes) {
  return std::unique_ptr<char[]>(new char[bytes]);
}

}  // namespace

struct StripeAssembler::Trial {
  static constexpr uint64_t kStepBytes = KiB(512);

  uint32_t index = 0;
  Inputs inputs;
  Done done;  // its status means nothing
  uint64_t offset = 0;
  Crc32c crc32c = {};
  std::unique_ptr<char[]> out = Uninitialized(kStepBytes);
};

StripeAssembler::StripeAssembler(v1::Stripe stripe, const Options& options, ChunkSources& sources,
                                 PostBlocking post_blocking)
    : stripe_(std::move(stripe)),
      geometry_(GeometryOf(stripe_)),
      options_(options),
      sources_(sources),
      post_blocking_(std::move(post_blocking)),
      sets_(geometry_.profile.data) {}

void StripeAssembler::Cancel() {
  std::vector<std::weak_ptr<RangeFetch>> fetches;
  std::shared_ptr<BundleAssembler> bundle;
  {
    absl::MutexLock lock(&mu_);
    cancelled_ = true;
    fetches = fetches_;
    bundle = bundle_.lock();
  }
  if (bundle != nullptr) bundle->Cancel();
  for (const std::weak_ptr<RangeFetch>& weak : fetches) {
    if (const auto fetch = weak.lock()) fetch->Cancel();
  }
}

void StripeAssembler::Complete(Done done, const absl::Status& status) {
  post_blocking_([done = std::move(done), status]() mutable { done(status); });
}

void StripeAssembler::Read(ErasureProfile profile, uint32_t index, uint64_t offset, uint64_t bytes,
                           char* out, Done done) {
  const StripeGeometry target{profile, geometry_.chunk_bytes};
  if (profile == geometry_.profile && !(options_.recomputes_parity && index >= profile.data)) {
    return ReadFragment({index, offset, bytes}, out, std::move(done));
  }
  if (index >= profile.data) return Encode(target, {index, offset, bytes}, out, std::move(done));
  ReadChunk(index * target.piece_bytes() + offset, bytes, out, std::move(done));
}

void StripeAssembler::Encode(const StripeGeometry& target, const Extent& parity, char* out,
                             Done done) {
  const uint32_t count = target.profile.data;
  std::unique_ptr<char[]> data = Uninitialized(count * parity.bytes);
  char* const first = data.get();
  std::vector<Done> parts =
      SplitDone(count, [data = std::move(data), count, parity, out,
                        done = std::move(done)](const absl::Status& status) mutable {
        if (status.ok()) {
          std::vector<const char*> inputs(count);
          for (uint32_t i = 0; i < count; ++i) inputs[i] = data.get() + i * parity.bytes;
          ReedSolomon::Encoder(count, parity.index, 1).Apply(inputs, {out}, parity.bytes);
        }
        done(status);
      });
  for (uint32_t i = 0; i < count; ++i) {
    ReadChunk(i * target.piece_bytes() + parity.offset, parity.bytes, first + i * parity.bytes,
              std::move(parts[i]));
  }
}

void StripeAssembler::ReadChunk(uint64_t offset, uint64_t bytes, char* out, Done done) {
  const uint64_t end = std::max(offset, std::min(offset + bytes, geometry_.chunk_bytes));
  std::memset(out + (end - offset), 0, offset + bytes - end);
  std::vector<Extent> extents;
  for (uint64_t at = offset; at < end; at += extents.back().bytes)
    extents.push_back(geometry_.Locate(at, end));
  if (extents.empty()) return Complete(std::move(done), absl::OkStatus());
  std::vector<Done> parts = SplitDone(extents.size(), std::move(done));
  for (size_t i = 0; i < extents.size(); ++i) {
    ReadFragment(extents[i], out, std::move(parts[i]));
    out += extents[i].bytes;
  }
}

void StripeAssembler::ReadFragment(const Extent& extent, char* out, Done done) {
  Fetch(extent, out,
        [self = shared_from_this(), extent, out,
         done = std::move(done)](const absl::Status& status) mutable {
          if (status.ok()) return done(status);
          self->Decode(extent, out, std::move(done));
        });
}

absl::StatusOr<StripeAssembler::Inputs> StripeAssembler::ChooseInputs(uint32_t missing) {
  std::vector<uint32_t> candidates;
  for (uint32_t i = 0; i < geometry_.profile.fragments() && !cancelled_; ++i) {
    const int replicas = stripe_.fragments(static_cast<int>(i)).replicas_size();
    if (i != missing && replicas > 0 && !failed_.contains({i, replicas - 1})) {
      candidates.push_back(i);
    }
  }
  if (Inputs inputs = sets_.Next(candidates); !inputs.empty()) return inputs;
  if (candidates.size() >= geometry_.profile.data) {
    return MakeError(v1::REASON_CHECKSUM_MISMATCH, "the stripe's parity does not match its data");
  }
  return MakeError(v1::REASON_CHUNK_UNAVAILABLE,
                   absl::StrCat("fewer than ", geometry_.profile.data, " fragments can be read",
                                last_failure_.ok() ? "" : ": ", last_failure_.message()));
}

void StripeAssembler::DecodeFromBundle(const Extent& extent, char* out, Done done) {
  if (!piece_.empty()) {
    piece_.copy(out, extent.bytes, extent.offset);
    return done(absl::OkStatus());
  }
  const auto bundle = std::make_shared<BundleAssembler>(
      stripe_.bundle(), ChunkHandle(stripe_.fragments(0).handle()), options_, sources_,
      post_blocking_,
      [self = shared_from_this(), extent, out,
       done = std::move(done)](absl::StatusOr<std::string> piece) mutable {
        if (!piece.ok()) return done(piece.status());
        self->piece_ = *std::move(piece);
        self->DecodeFromBundle(extent, out, std::move(done));
      });
  {
    absl::MutexLock lock(&mu_);
    bundle_ = bundle;
    if (cancelled_) bundle->Cancel();
  }
  bundle->Start();
}

void StripeAssembler::Decode(const Extent& extent, char* out, Done done) {
  if (stripe_.has_bundle()) return DecodeFromBundle(extent, out, std::move(done));
  absl::ReleasableMutexLock lock(&mu_);
  const absl::StatusOr<Inputs> inputs = ChooseInputs(extent.index);
  const bool trusted = !options_.verifies || (inputs.ok() && verified_[extent.index] == *inputs);
  lock.Release();
  if (!inputs.ok()) return done(inputs.status());
  Done next = [self = shared_from_this(), extent, out, trusted,
               done = std::move(done)](const absl::Status& status) mutable {
    if (trusted && status.ok()) return done(status);
    self->Decode(extent, out, std::move(done));
  };
  if (trusted) return DecodeFrom(*inputs, extent, out, std::move(next));
  Continue(std::make_shared<Trial>(Trial{extent.index, *inputs, std::move(next)}));
}

void StripeAssembler::Continue(const std::shared_ptr<Trial>& trial) {
  const uint64_t bytes =
      std::min(Trial::kStepBytes, geometry_.FragmentBytes(trial->index) - trial->offset);
  if (bytes == 0) {
    {
      absl::MutexLock lock(&mu_);
      if (trial->crc32c.value == stripe_.fragments(static_cast<int>(trial->index)).crc32c()) {
        verified_[trial->index] = trial->inputs;
      } else {
        sets_.MarkWrong(trial->inputs);
      }
    }
    return trial->done(absl::OkStatus());
  }
  DecodeFrom(trial->inputs, {trial->index, trial->offset, bytes}, trial->out.get(),
             [self = shared_from_this(), trial, bytes](const absl::Status& status) {
               if (!status.ok()) return trial->done(status);
               trial->crc32c = ExtendCrc32c(trial->crc32c, {trial->out.get(), bytes});
               trial->offset += bytes;
               self->Continue(trial);
             });
}

void StripeAssembler::DecodeFrom(const Inputs& inputs, const Extent& extent, char* out, Done done) {
  const auto ranges = std::make_shared<std::vector<std::shared_ptr<const char>>>(inputs.size());
  std::vector<Done> parts = SplitDone(
      inputs.size(),
      [ranges, inputs, extent, out, done = std::move(done)](const absl::Status& status) mutable {
        if (status.ok()) {
          std::vector<const char*> buffers(inputs.size());
          for (size_t i = 0; i < inputs.size(); ++i) buffers[i] = (*ranges)[i].get();
          ReedSolomon(inputs, {extent.index}).Apply(buffers, {out}, extent.bytes);
        }
        ranges->clear();
        done(status);
      });
  for (size_t i = 0; i < inputs.size(); ++i) {
    const Extent input{inputs[i], extent.offset, extent.bytes};
    std::shared_ptr<const char>& range = (*ranges)[i];
    if (geometry_.StoredBytes(input.index, input.offset, input.bytes) == input.bytes) {
      Fetch(input, &range, std::move(parts[i]));
    } else {
      const std::shared_ptr<char[]> padded = Uninitialized(input.bytes);
      range = {padded, padded.get()};
      Fetch(input, padded.get(), std::move(parts[i]));
    }
  }
}

void StripeAssembler::Fetch(const Extent& extent, RangeFetch::Output out, Done done) {
  const uint64_t stored = geometry_.StoredBytes(extent.index, extent.offset, extent.bytes);
  if (stored < extent.bytes) std::memset(std::get<char*>(out) + stored, 0, extent.bytes - stored);
  if (stored == 0) return Complete(std::move(done), absl::OkStatus());

  const v1::Stripe::Fragment& fragment = stripe_.fragments(static_cast<int>(extent.index));
  absl::ReleasableMutexLock lock(&mu_);
  int replica = 0;
  while (failed_.contains({extent.index, replica})) ++replica;
  if (cancelled_ || replica == fragment.replicas_size()) {
    lock.Release();
    return Complete(std::move(done), absl::UnavailableError("no replica is left"));
  }
  SourceRequest request{fragment.replicas(replica),
                        ChunkHandle(fragment.handle()),
                        extent.offset,
                        stored,
                        options_.traffic,
                        kBulkPayloadBytesMax};
  request.timeout = options_.timeout;
  request.stored_only = true;
  const auto fetch =
      std::make_shared<RangeFetch>(sources_, post_blocking_, std::move(request), out,
                                   [self = shared_from_this(), extent, replica, out,
                                    done = std::move(done)](const absl::Status& status) mutable {
                                     if (status.ok()) return done(status);
                                     {
                                       absl::MutexLock inner(&self->mu_);
                                       self->failed_.emplace(extent.index, replica);
                                       self->last_failure_ = status;
                                     }
                                     self->Fetch(extent, out, std::move(done));
                                   });
  std::erase_if(fetches_, [](const auto& weak) { return weak.expired(); });
  fetches_.push_back(fetch);
  lock.Release();
  fetch->Start();
}

}  // namespace ballast::chunkserver
