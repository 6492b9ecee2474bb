// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/bundle_assembler.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/types/bundle.h"
#include "common/types/error.h"

namespace ballast::chunkserver {
namespace {

// Dozens of derivations of such pieces run at once. Each reads its inputs in turn, so that together they stay
// within the pool of connections and within the calls that a source accepts.
constexpr uint64_t kReadInTurnBytesMax = KiB(512);

}  // namespace

BundleAssembler::BundleAssembler(const v1::Bundle& bundle, ChunkHandle piece,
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

void BundleAssembler::Cancel() {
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

absl::StatusOr<std::vector<uint32_t>> BundleAssembler::ChooseInputs() {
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

void BundleAssembler::Advance() {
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

void BundleAssembler::Fetch(const std::vector<uint32_t>& indexes) {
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
    fetches.push_back(
        std::make_shared<RangeFetch>(sources_, post_blocking_, std::move(request), &inputs_[i].data,
                                     [self = shared_from_this(), i](const absl::Status& status) {
                                       self->OnFetched(i, status);
                                     }));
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

void BundleAssembler::OnFetched(uint32_t index, absl::Status status) {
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

void BundleAssembler::Finish(absl::StatusOr<std::string> result) {
  inputs_.clear();
  std::exchange(done_, nullptr)(std::move(result));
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
