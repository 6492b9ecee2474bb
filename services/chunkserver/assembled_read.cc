// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/assembled_read.h"

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/types/error.h"
#include "common/types/view_handle.h"
#include "services/chunkserver/stripe_finder.h"

namespace ballast::chunkserver {
namespace {

// So that a silent server is left before the reader leaves this one.
constexpr absl::Duration kFragmentTimeout = absl::Seconds(2);

void PreferOwnReplicas(const std::string& server_id, v1::Stripe& stripe) {
  for (v1::Stripe::Fragment& fragment : *stripe.mutable_fragments()) {
    for (int i = 1; i < fragment.replicas_size(); ++i) {
      if (fragment.replicas(i).server_id() == server_id) {
        fragment.mutable_replicas()->SwapElements(0, i);
      }
    }
  }
}

}  // namespace

bool AssembledRead::ServesView(const ServedStore& served, const v1::ReadChunkRequest& request) {
  return served.stripes != nullptr && IsView(ChunkHandle(request.handle()));
}

void AssembledRead::Open(DataContext& context, const ServedStore& served,
                         const v1::ReadChunkRequest& request, Opened opened) {
  const ChunkHandle handle(request.handle());
  const StripeAssembler::Options options{request.traffic(), kFragmentTimeout};
  served.stripes->Find(handle, [&context, &served, handle, options, opened = std::move(opened)](
                                   std::optional<v1::Stripe> stripe) mutable {
    if (!stripe.has_value()) {
      return opened(MakeError(v1::REASON_CHUNK_NOT_FOUND,
                              absl::StrCat("chunk ", handle.ToString(), " is not on this server")));
    }
    if (!IsView(handle)) stripe->clear_content();
    PreferOwnReplicas(served.server_id, *stripe);
    opened(std::make_unique<AssembledRead>(
        context, std::make_shared<ContentReader>(*served.copier, *std::move(stripe), options)));
  });
}

void AssembledRead::Read(uint64_t offset, uint64_t bytes, char* out, ContentReader::Done done) {
  context_.assembly_queue.Run(
      reader_->MemoryBytes(bytes),
      [this, reader = reader_, offset, bytes, out,
       done = std::move(done)](std::unique_ptr<AssemblyQueue::Turn> turn) mutable {
        reader->Read(offset, bytes, out,
                     [this, turn = std::move(turn),
                      done = std::move(done)](const absl::Status& status) mutable {
                       turn.reset();
                       StripeAssembler& stored = reader_->assembler();
                       if (stored.kept_bytes() > 0 && kept_memory_ == nullptr) {
                         kept_memory_ = context_.bulk_memory.packing.TryTake(stored.kept_bytes());
                         if (kept_memory_ == nullptr) stored.DropKept();
                       }
                       done(status);
                     });
      });
}

}  // namespace ballast::chunkserver
