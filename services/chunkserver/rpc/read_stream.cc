// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/rpc/read_stream.h"

#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/bulk/raw_block_codec.h"
#include "common/rpc/status_bridge.h"
#include "common/types/chunks/stripe.h"
#include "protos/chunkserver_control_service.grpc.pb.h"

namespace ballast::chunkserver {

grpc::ServerWriteReactor<grpc::ByteBuffer>* ReadStream::Start(DataContext& context,
                                                              grpc::CallbackServerContext& call,
                                                              const v1::ReadChunkRequest& request) {
  std::shared_ptr<ReadStream> stream(new ReadStream(context, call, request));
  if (context.options.traffic != nullptr && request.traffic() == v1::TRAFFIC_CLASS_UNSPECIFIED) {
    stream->waits_since_ = RealClock().SteadyNow();
  }
  stream->self_ = stream;
  if (DataContext::CallerOf(request) == DataContext::Caller::kClient) {
    context.Add(stream);
  }
  stream->Advance();
  return stream.get();
}

ReadStream::ReadStream(DataContext& context, grpc::CallbackServerContext& call,
                       const v1::ReadChunkRequest& request)
    : context_(context),
      call_(call.c_call()),
      request_(request),
      gate_(context.options.traffic == nullptr
                ? nullptr
                : context.options.traffic->SendGate(request.traffic())) {
  grpc_call_ref(call_.get());
}

ReadStream::~ReadStream() {
  call_.reset();
  if (assembler_ != nullptr) --context_.assemblies;
  assembler_.reset();
  context_.Leave(DataContext::CallerOf(request_), this);
}

std::optional<SteadyTime> ReadStream::WaitsForClientSince() {
  absl::MutexLock lock(&mu_);
  return writing_ ? std::optional(write_began_) : std::nullopt;
}

void ReadStream::GiveUp(const absl::Status& why) {
  {
    absl::MutexLock lock(&mu_);
    status_.Update(why);
  }
  // A status that is sent as usual would wait behind the message that the client does not take.
  const grpc::Status status = ToGrpc(why);
  grpc_call_cancel_with_status(call_.get(), static_cast<grpc_status_code>(status.error_code()),
                               status.error_message().c_str(), nullptr);
}

void ReadStream::Advance() {
  bool write = false;
  bool write_is_last = false;
  std::optional<absl::Status> finish_with;
  {
    absl::MutexLock lock(&mu_);
    if (!status_.ok()) {
      ready_.clear();
      if (ticket_.has_value()) {
        gate_->Cancel(*ticket_);
        ticket_.reset();
      }
    }
    const bool may_work = !working_ && !all_read_ && status_.ok();
    if (may_work && ready_.size() + (writing_ ? 1 : 0) < kAheadMax) {
      working_ = true;
      context_.disk.Post([self = shared_from_this()] { self->Work(); });
    }
    if (!writing_ && !answered_) {
      if (!ready_.empty() && MayPassLocked()) {
        passed_ = false;
        sending_ = ready_.front();
        ready_.pop_front();
        writing_ = true;
        write_began_ = RealClock().SteadyNow();
        write = true;
        write_is_last = all_read_ && ready_.empty();
        answered_ = write_is_last;
      } else if (ready_.empty() && !working_ && (all_read_ || !status_.ok())) {
        answered_ = true;
        finish_with = status_;
      }
    }
  }
  if (write_is_last) {
    StartWriteAndFinish(&sending_, grpc::WriteOptions(), grpc::Status::OK);
  } else if (write) {
    StartWrite(&sending_);
  } else if (finish_with.has_value()) {
    Finish(ToGrpc(*finish_with));
  }
}

bool ReadStream::MayPassLocked() {
  if (gate_ == nullptr || passed_) {
    return true;
  }
  if (!ticket_.has_value()) {
    ticket_ = gate_->Ask(ready_.front().Length(), [weak = weak_from_this()] {
      if (const auto self = weak.lock()) {
        self->OnPassed();
      }
    });
    passed_ = !ticket_.has_value();
  }
  return passed_;
}

void ReadStream::OnPassed() {
  {
    absl::MutexLock lock(&mu_);
    if (!ticket_.has_value()) {
      return;  // given up meanwhile
    }
    ticket_.reset();
    passed_ = true;
  }
  Advance();
}

void ReadStream::OnWriteDone(bool ok) {
  {
    absl::MutexLock lock(&mu_);
    writing_ = false;
    sending_.Clear();
    if (!ok) status_.Update(absl::CancelledError("the reader disconnected"));
  }
  Advance();
}

void ReadStream::OnCancel() {
  {
    absl::MutexLock lock(&mu_);
    status_.Update(absl::CancelledError("the reader disconnected, or its deadline passed"));
  }
  Advance();
}

void ReadStream::OnDone() { const std::shared_ptr<ReadStream> self = std::move(self_); }

absl::Status ReadStream::Open() {
  const uint64_t message_bytes = request_.message_bytes() == 0 ? context_.options.read_message_bytes
                                                               : request_.message_bytes();
  if (message_bytes < kBlockBytes || message_bytes > kBulkPayloadBytesMax ||
      message_bytes % kBlockBytes != 0) {
    return InvalidArgument("message_bytes must be whole blocks of 64 KiB, 1 to 16");
  }
  // Small messages against the rate, so that it holds within every second.
  blocks_at_once_ =
      (gate_ == nullptr ? message_bytes : std::min(message_bytes, gate_->PieceBytes())) /
      kBlockBytes;
  ASSIGN_OR_RETURN(served_, context_.directory.FindOrOnly(request_.server_id()));
  if (AssembledRead::ServesView(*served_, request_)) return absl::OkStatus();
  store_ = served_->store;
  ASSIGN_OR_RETURN(chunk_, store_->Open(ChunkHandle(request_.handle())));
  RETURN_IF_ERROR(SelectBlocks(chunk_->header.length_bytes));
  if (request_.traffic() == v1::TRAFFIC_CLASS_UNSPECIFIED) {
    store_->CountRead(ChunkHandle(request_.handle()));  // a copy makes no chunk hot
  }
  return absl::OkStatus();
}

absl::Status ReadStream::SelectBlocks(uint64_t length) {
  ASSIGN_OR_RETURN(const BlockRange range, BlocksToRead(request_, length));
  next_block_ = range.first;
  end_block_ = range.end;
  return absl::OkStatus();
}

absl::StatusOr<grpc::ByteBuffer> ReadStream::ReadOne() {
  std::unique_ptr<BufferPool::Buffer> buffer = context_.read_buffers->Take();
  const uint64_t count = std::min(blocks_at_once_, end_block_ - next_block_);
  ASSIGN_OR_RETURN(const size_t bytes,
                   store_->ReadBlocks(*chunk_, next_block_, count, buffer->data()));
  BulkPayload payload;
  payload.offset_bytes = next_block_ * kBlockBytes;
  const auto first = chunk_->header.blocks.begin() + static_cast<ptrdiff_t>(next_block_);
  payload.blocks.assign(first, first + static_cast<ptrdiff_t>(count));
  payload.data.push_back(SliceOf(std::move(buffer), bytes));
  next_block_ += count;
  return EncodeReadChunk(payload);
}

bool ReadStream::MayAssemble() const {
  return served_ != nullptr && served_->stripes != nullptr && served_->stripes->enabled() &&
         !request_.stored_only() && request_.traffic() == v1::TRAFFIC_CLASS_UNSPECIFIED;
}

void ReadStream::FindStripe() {
  AssembledRead::Open(
      context_, *served_, request_,
      [this, self = shared_from_this()](absl::StatusOr<std::unique_ptr<AssembledRead>> opened) {
        if (!opened.ok()) return EndWork(opened.status());
        assembler_ = *std::move(opened);
        // The other half is left for the reads that the assemblies of other servers wait for.
        if (static_cast<size_t>(context_.assemblies++) > context_.options.streams_max / 2) {
          return EndWork(MakeError(v1::REASON_OVERLOADED, "too many chunks are being assembled"));
        }
        const absl::Status selected = SelectBlocks(assembler_->length_bytes());
        selected.ok() ? AssembleOne() : EndWork(selected);
      });
}

void ReadStream::AssembleOne() {
  std::unique_ptr<BufferPool::Buffer> buffer = context_.read_buffers->Take();
  const uint64_t offset = next_block_ * kBlockBytes;
  next_block_ = std::min(next_block_ + blocks_at_once_, end_block_);
  const uint64_t bytes = std::min(next_block_ * kBlockBytes, assembler_->length_bytes()) - offset;
  char* const out = buffer->data();
  assembler_->Read(offset, bytes, out,
                   [self = shared_from_this(), buffer = std::move(buffer), offset,
                    bytes](const absl::Status& status) mutable {
                     if (!status.ok()) return self->EndWork(status);
                     BulkPayload payload;
                     payload.offset_bytes = offset;
                     payload.blocks = ComputeBlocks({buffer->data(), bytes});
                     payload.data.push_back(SliceOf(std::move(buffer), bytes));
                     self->EndWork(EncodeReadChunk(payload));
                   });
}

void ReadStream::EndWork(absl::StatusOr<grpc::ByteBuffer> message) {
  {
    absl::MutexLock lock(&mu_);
    working_ = false;
    status_.Update(message.status());
    if (message.ok()) {
      ready_.push_back(*std::move(message));
      all_read_ = next_block_ == end_block_;
    }
  }
  Advance();
}

void ReadStream::Work() {
  if (assembler_ != nullptr) return AssembleOne();
  absl::Status status = chunk_ == nullptr ? Open() : absl::OkStatus();
  const bool is_view = status.ok() && chunk_ == nullptr;
  if (is_view || (ReasonOf(status) == v1::REASON_CHUNK_NOT_FOUND && MayAssemble())) {
    return FindStripe();
  }
  while (status.ok()) {
    absl::StatusOr<grpc::ByteBuffer> message = ReadOne();
    status = message.status();
    if (!status.ok()) {
      break;
    }
    if (waits_since_.has_value()) {
      context_.OnServed(ForegroundMonitor::Kind::kRead, *waits_since_);
      waits_since_.reset();
    }
    {
      absl::MutexLock lock(&mu_);
      ready_.push_back(*std::move(message));
      all_read_ = next_block_ == end_block_;
      if (all_read_ || !status_.ok() || ready_.size() + (writing_ ? 1 : 0) >= kAheadMax) {
        working_ = false;
        break;
      }
    }
    Advance();
  }
  status.ok() ? Advance() : EndWork(status);
}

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
    if (!stripe.has_value()) return opened(ChunkNotFoundError(handle));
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

namespace {

// Readers give a server three seconds for its first data.
constexpr absl::Duration kFindStripeTimeout = absl::Seconds(1);

struct FindStripeCall {
  std::unique_ptr<v1::ChunkServerControl::Stub> stub;
  grpc::ClientContext context;
  v1::FindStripeRequest request;
  v1::Stripe response;
  std::vector<std::string> other_leaders;
  StripeFinder::Done done;
};

}  // namespace

StripeFinder::StripeFinder(std::string cluster_id, std::shared_ptr<PostGate> gate,
                           LeadersFor leaders_for)
    : cluster_id_(std::move(cluster_id)),
      gate_(std::move(gate)),
      leaders_for_(std::move(leaders_for)) {}

void StripeFinder::Find(ChunkHandle chunk, Done done) {
  gate_->Post([this, chunk, done = std::move(done)]() mutable {
    Ask(chunk, leaders_for_(chunk.shard()), std::move(done));
  });
}

void StripeFinder::Ask(ChunkHandle chunk, std::vector<std::string> leaders, Done done) {
  if (leaders.empty()) return done(std::nullopt);
  const auto call = std::make_shared<FindStripeCall>();
  call->stub = v1::ChunkServerControl::NewStub(channels_.Get(leaders.front()));
  call->request.set_handle(StoredOf(chunk).value());
  call->request.set_for_view(IsView(chunk));
  leaders.erase(leaders.begin());
  call->other_leaders = std::move(leaders);
  call->done = std::move(done);
  PrepareContext(call->context, cluster_id_, kFindStripeTimeout);
  call->stub->async()->FindStripe(
      &call->context, &call->request, &call->response,
      [this, chunk, call](const grpc::Status& status) {
        Done respond = std::exchange(call->done, nullptr);
        if (!status.ok() && status.error_code() != grpc::StatusCode::NOT_FOUND) {
          return Ask(chunk, std::move(call->other_leaders), std::move(respond));
        }
        const bool found = status.ok() && ValidateStripe(call->response).ok();
        respond(found ? std::optional(std::move(call->response)) : std::nullopt);
      });
}

}  // namespace ballast::chunkserver
