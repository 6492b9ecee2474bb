// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/copies/stripe_assembler.h"

#include <algorithm>
#include <cstring>
#include <functional>

#include "absl/strings/str_cat.h"
#include "common/base/reed_solomon.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/blocks.h"
#include "common/types/chunks/stripe.h"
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

// Dozens of derivations of such pieces run at once. Each reads its inputs in turn, so that together they stay
// within the pool of connections and within the calls that a source accepts.
constexpr uint64_t kReadInTurnBytesMax = KiB(512);

}  // namespace

// Computes one piece of a bundle, in memory, from k others. It checks each input and the result against their
// checksums, and tries other inputs until the result is right. Thread-safe; it keeps itself alive while it runs.
class BundleAssembler final : public std::enable_shared_from_this<BundleAssembler> {
 public:
  //   UNAVAILABLE / CHUNK_UNAVAILABLE   fewer than k pieces can be read
  //   DATA_LOSS / CHECKSUM_MISMATCH     the parity is wrong
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;

  // Requires: a valid bundle that has `piece`. The references stay valid until `done` runs, which happens
  // once, on the blocking pool.
  BundleAssembler(const v1::Bundle& bundle, ChunkHandle piece,
                  const StripeAssembler::Options& options, ChunkSources& sources,
                  const PostBlocking& post_blocking, Done done)
      : bundle_(bundle),
        options_(options),
        sources_(sources),
        post_blocking_(post_blocking),
        done_(std::move(done)),
        inputs_(bundle.pieces().size()),
        sets_(bundle.data_fragments()) {
    const uint32_t members = bundle.data_fragments();
    for (uint32_t i = 0; i < inputs_.size(); ++i) {
      // A check must not succeed by other parity, and new parity must not inherit wrong parity.
      const bool allowed = options.checks_parity
                               ? candidates_.size() < members || options.recomputes_parity
                               : i < members || !options.recomputes_parity;
      if (PieceAt(i).handle() == piece.value()) {
        index_ = i;
      } else if (allowed && !PieceAt(i).replicas().empty()) {
        candidates_.push_back(i);
      }
    }
  }

  // Call it on the blocking pool.
  void Start() { Advance(); }

  void Cancel() ABSL_LOCKS_EXCLUDED(mu_) {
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

 private:
  struct Input {
    int replica = 0;  // the earlier ones have failed
    std::shared_ptr<const char> data;
  };

  const v1::Bundle::Piece& PieceAt(uint32_t index) const {
    return bundle_.pieces(static_cast<int>(index));
  }

  void Advance() ABSL_LOCKS_EXCLUDED(mu_) {
    const bool in_turn = options_.traffic != v1::TRAFFIC_CLASS_UNSPECIFIED &&
                         PieceAt(bundle_.data_fragments()).length_bytes() <= kReadInTurnBytesMax;
    while (true) {
      const absl::StatusOr<std::vector<uint32_t>> chosen = ChooseInputs();
      if (!chosen.ok()) return Finish(chosen.status());
      std::vector<uint32_t> missing;
      std::vector<const char*> data;
      for (const uint32_t i : *chosen) {
        data.push_back(inputs_[i].data.get());
        if (data.back() == nullptr && (missing.empty() || !in_turn)) missing.push_back(i);
      }
      if (!missing.empty()) return Fetch(missing);
      std::string piece = ComputeBundlePiece(bundle_, index_, *chosen, data);
      if (options_.recomputes_parity || ComputeCrc32c(piece).value == PieceAt(index_).crc32c()) {
        return Finish(std::move(piece));
      }
      sets_.MarkWrong(*chosen);
    }
  }

  absl::StatusOr<std::vector<uint32_t>> ChooseInputs() ABSL_LOCKS_EXCLUDED(mu_) {
    std::erase_if(candidates_,
                  [&](uint32_t i) { return inputs_[i].replica == PieceAt(i).replicas_size(); });
    absl::MutexLock lock(&mu_);
    if (cancelled_) return absl::CancelledError("cancelled");
    if (std::vector<uint32_t> chosen = sets_.Next(candidates_); !chosen.empty()) return chosen;
    if (candidates_.size() >= bundle_.data_fragments()) {
      return MakeError(v1::REASON_CHECKSUM_MISMATCH,
                       "the bundle's parity does not match its members");
    }
    // New parity and checks are obsolete once a piece has been deleted.
    const bool obsolete = (options_.recomputes_parity || options_.checks_parity) &&
                          ReasonOf(last_failure_) == v1::REASON_CHUNK_NOT_FOUND;
    return MakeError(
        obsolete ? v1::REASON_CHUNK_NOT_FOUND : v1::REASON_CHUNK_UNAVAILABLE,
        absl::StrCat("fewer than ", bundle_.data_fragments(), " pieces of the bundle can be read",
                     last_failure_.ok() ? "" : ": ", last_failure_.message()));
  }

  void Fetch(const std::vector<uint32_t>& indexes) ABSL_LOCKS_EXCLUDED(mu_) {
    std::vector<std::shared_ptr<RangeFetch>> fetches;
    for (const uint32_t i : indexes) {
      const v1::Bundle::Piece& piece = PieceAt(i);
      SourceRequest request{.source = piece.replicas(inputs_[i].replica),
                            .handle = ChunkHandle(piece.handle()),
                            .length_bytes = piece.length_bytes(),
                            .traffic = options_.traffic,
                            .message_bytes = kBulkPayloadBytesMax,
                            .timeout = options_.timeout,
                            .stored_only = true};
      fetches.push_back(std::make_shared<RangeFetch>(
          sources_, post_blocking_, std::move(request), &inputs_[i].data,
          std::bind_front(&BundleAssembler::OnFetched, shared_from_this(), i)));
    }
    absl::ReleasableMutexLock lock(&mu_);
    fetches_.assign(fetches.begin(), fetches.end());
    in_flight_ = fetches.size();
    const bool cancelled = cancelled_;
    lock.Release();
    for (const std::shared_ptr<RangeFetch>& fetch : fetches) {
      if (cancelled) fetch->Cancel();
      fetch->Start();
    }
  }

  void OnFetched(uint32_t index, absl::Status status) ABSL_LOCKS_EXCLUDED(mu_) {
    Input& input = inputs_[index];
    const v1::Bundle::Piece& piece = PieceAt(index);
    if (status.ok() &&
        ComputeCrc32c({input.data.get(), piece.length_bytes()}).value != piece.crc32c()) {
      status = absl::DataLossError("a piece does not have its checksum");
    }
    if (!status.ok()) input = {input.replica + 1, nullptr};
    {
      absl::MutexLock lock(&mu_);
      if (!status.ok()) last_failure_ = status;
      if (--in_flight_ > 0) return;
    }
    Advance();
  }

  void Finish(absl::StatusOr<std::string> result) {
    inputs_.clear();
    std::exchange(done_, nullptr)(std::move(result));
  }

  const v1::Bundle& bundle_;
  const StripeAssembler::Options options_;
  ChunkSources& sources_;
  const PostBlocking& post_blocking_;
  Done done_;
  uint32_t index_ = 0;
  // Advance runs only while no fetch does, and each fetch uses only its own input.
  std::vector<uint32_t> candidates_;
  std::vector<Input> inputs_;
  DecodeSets sets_;

  absl::Mutex mu_;
  bool cancelled_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<std::weak_ptr<RangeFetch>> fetches_ ABSL_GUARDED_BY(mu_);
  size_t in_flight_ ABSL_GUARDED_BY(mu_) = 0;
  absl::Status last_failure_ ABSL_GUARDED_BY(mu_);
};

struct StripeAssembler::Trial {
  static constexpr uint64_t kStepBytes = KiB(512);

  uint32_t index = 0;
  Inputs inputs;
  Done done;  // its status means nothing
  uint64_t offset = 0;
  Crc32c crc32c = {};
  std::unique_ptr<char[]> out = std::make_unique_for_overwrite<char[]>(kStepBytes);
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
  std::unique_ptr<char[]> data = std::make_unique_for_overwrite<char[]>(count * parity.bytes);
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
      const std::shared_ptr<char[]> padded = std::make_unique_for_overwrite<char[]>(input.bytes);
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

RangeFetch::RangeFetch(ChunkSources& sources, const PostBlocking& post_blocking,
                       SourceRequest request, Output out, Done done)
    : sources_(sources),
      post_blocking_(post_blocking),
      request_(std::move(request)),
      out_(out),
      done_(std::move(done)) {}

void RangeFetch::Start() {
  SourceEvents events{std::bind_front(&RangeFetch::OnMessage, shared_from_this()),
                      std::bind_front(&RangeFetch::OnEnd, shared_from_this())};
  absl::MutexLock lock(&mu_);
  stream_ = sources_.Open(request_, std::move(events));
  on_idle_connection_ = stream_->on_idle_connection();
  cancelled_ ? stream_->Cancel() : stream_->Next();
}

void RangeFetch::Cancel() {
  absl::MutexLock lock(&mu_);
  cancelled_ = true;
  if (stream_ != nullptr) stream_->Cancel();
}

void RangeFetch::OnMessage(SourceMessage message) {
  absl::MutexLock lock(&mu_);
  if (cancelled_ || stream_ == nullptr) return;
  // The range is widened to blocks, and a message has at least one.
  if (messages_.size() > BlockCount(request_.length_bytes)) {
    cancelled_ = true;
    return stream_->Cancel();
  }
  messages_.push_back(std::move(message));
  stream_->Next();
}

void RangeFetch::OnEnd(const absl::Status& status) {
  {
    absl::MutexLock lock(&mu_);
    stream_.reset();
  }
  post_blocking_([self = shared_from_this(), status] { self->Finish(status); });
}

void RangeFetch::Finish(const absl::Status& end) {
  std::vector<SourceMessage> messages;
  bool reconnects = false;
  {
    absl::MutexLock lock(&mu_);
    messages = std::exchange(messages_, {});
    reconnects = absl::IsUnavailable(end) && messages.empty() && on_idle_connection_ &&
                 !cancelled_ && !request_.new_connection;
  }
  if (reconnects) {
    request_.new_connection = true;
    return Start();
  }
  const absl::Status status = Check(messages, end);
  if (status.ok() && std::holds_alternative<char*>(out_)) {
    CopyOut(messages, std::get<char*>(out_));
  } else if (status.ok()) {
    *std::get<std::shared_ptr<const char>*>(out_) = Share(messages);
  }
  messages.clear();
  std::exchange(done_, nullptr)(status);
}

absl::Status RangeFetch::Check(const std::vector<SourceMessage>& messages,
                               const absl::Status& end) const {
  uint64_t at = request_.offset_bytes / kBlockBytes * kBlockBytes;
  for (const SourceMessage& message : messages) {
    if (message.offset_bytes != at) return absl::InternalError("data arrived out of order");
    if (!message.verified) RETURN_IF_ERROR(VerifyPieces(message.pieces, message.blocks));
    for (const absl::string_view piece : message.pieces) at += piece.size();
  }
  if (at >= request_.offset_bytes + request_.length_bytes) return absl::OkStatus();
  return end.ok() ? absl::OutOfRangeError("the replica is too short") : end;
}

std::shared_ptr<const char> RangeFetch::Share(const std::vector<SourceMessage>& messages) const {
  const SourceMessage& first = messages.front();
  const uint64_t skipped = request_.offset_bytes - first.offset_bytes;
  if (!first.pieces.empty() && first.pieces.front().size() >= skipped + request_.length_bytes) {
    return {first.owner, first.pieces.front().data() + skipped};
  }
  const std::shared_ptr<char[]> joined(new char[request_.length_bytes]);
  CopyOut(messages, joined.get());
  return {joined, joined.get()};
}

void RangeFetch::CopyOut(const std::vector<SourceMessage>& messages, char* out) const {
  const uint64_t first = request_.offset_bytes;
  const uint64_t last = first + request_.length_bytes;
  for (const SourceMessage& message : messages) {
    uint64_t at = message.offset_bytes;
    for (const absl::string_view piece : message.pieces) {
      const uint64_t from = std::max(at, first);
      const uint64_t to = std::min<uint64_t>(at + piece.size(), last);
      if (from < to) piece.copy(out + (from - first), to - from, from - at);
      at += piece.size();
    }
  }
}

v1::Stripe DescribeMissingPiece(const v1::Bundle& bundle, uint32_t index) {
  const v1::Bundle::Piece& piece = bundle.pieces(static_cast<int>(index));
  v1::Stripe stripe;
  ErasureProfile().CopyTo(stripe);
  stripe.set_length_bytes(piece.length_bytes());
  stripe.add_fragments()->set_handle(piece.handle());
  *stripe.mutable_bundle() = bundle;
  return stripe;
}

}  // namespace ballast::chunkserver
