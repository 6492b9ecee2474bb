// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/stripe_assembler.h"

#include <algorithm>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "common/base/reed_solomon.h"
#include "common/types/error.h"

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

struct StripeAssembler::Decoding {
  Extent wanted;
  char* out = nullptr;
  Done done;
  uint32_t next = 0;                            // fragments below it have been tried
  std::vector<std::unique_ptr<char[]>> inputs;  // by fragment; null: not read
};

StripeAssembler::StripeAssembler(v1::Stripe stripe, const Options& options, ChunkSources& sources,
                                 PostBlocking post_blocking)
    : stripe_(std::move(stripe)),
      geometry_(GeometryOf(stripe_)),
      options_(options),
      sources_(sources),
      post_blocking_(std::move(post_blocking)) {}

void StripeAssembler::Cancel() {
  std::vector<std::weak_ptr<RangeFetch>> fetches;
  {
    absl::MutexLock lock(&mu_);
    cancelled_ = true;
    fetches = fetches_;
  }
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
  if (profile == geometry_.profile)
    return ReadFragment({index, offset, bytes}, out, std::move(done));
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
          const auto decoding =
              std::make_shared<Decoding>(Decoding{extent, out, std::move(done), 0, {}});
          decoding->inputs.resize(self->geometry_.profile.fragments());
          self->Decode(decoding);
        });
}

void StripeAssembler::Decode(const std::shared_ptr<Decoding>& decoding) {
  const ErasureProfile profile = geometry_.profile;
  const Extent& wanted = decoding->wanted;
  std::vector<uint32_t> indexes;
  std::vector<const char*> inputs;
  for (uint32_t i = 0; i < decoding->next; ++i) {
    if (decoding->inputs[i] == nullptr) continue;
    indexes.push_back(i);
    inputs.push_back(decoding->inputs[i].get());
  }
  if (indexes.size() == profile.data) {
    ReedSolomon(indexes, {wanted.index}).Apply(inputs, {decoding->out}, wanted.bytes);
    return decoding->done(absl::OkStatus());
  }
  std::vector<uint32_t> more;
  for (; indexes.size() + more.size() < profile.data && decoding->next < profile.fragments();
       ++decoding->next) {
    if (decoding->next != wanted.index) more.push_back(decoding->next);
  }
  if (indexes.size() + more.size() < profile.data) {
    absl::ReleasableMutexLock lock(&mu_);
    const absl::Status why = last_failure_;
    lock.Release();
    return decoding->done(
        MakeError(v1::REASON_CHUNK_UNAVAILABLE,
                  absl::StrCat("fewer than ", profile.data, " fragments can be read",
                               why.ok() ? "" : ": ", why.message())));
  }
  std::vector<Done> parts = SplitDone(
      more.size(),
      [self = shared_from_this(), decoding](const absl::Status&) { self->Decode(decoding); });
  for (size_t i = 0; i < more.size(); ++i) {
    std::unique_ptr<char[]>& input = decoding->inputs[more[i]];
    input = Uninitialized(wanted.bytes);
    Fetch({more[i], wanted.offset, wanted.bytes}, input.get(),
          [&input, part = std::move(parts[i])](const absl::Status& status) mutable {
            if (!status.ok()) input.reset();
            part(status);
          });
  }
}

void StripeAssembler::Fetch(const Extent& extent, char* out, Done done) {
  const uint64_t stored = geometry_.StoredBytes(extent.index, extent.offset, extent.bytes);
  std::memset(out + stored, 0, extent.bytes - stored);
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
