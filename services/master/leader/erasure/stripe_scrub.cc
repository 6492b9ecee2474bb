// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/erasure/stripe_scrub.h"

#include <iterator>
#include <utility>

#include "common/types/error.h"
#include "common/types/limits.h"
#include "services/master/leader/leader.h"

namespace ballast::master {
namespace {

constexpr size_t kSuspectsMax = 1024;
constexpr size_t kWrongParityMax = 65536;
constexpr size_t kWrongParityPerTick = 64;
constexpr size_t kScrubVisitsMax = 1024;  // of chunks without parity, in one step
constexpr absl::Duration kParityCheckTimeout = absl::Minutes(2);

}  // namespace

void StripeScrub::Tick() {
  RevisitWrongParity();
  Schedule();
  Step();
}

void StripeScrub::Schedule() {
  const uint32_t days = leader_.fleet.directory().settings().scrub_days();
  const uint32_t shards = leader_.machine().shard_count();
  const absl::Duration period = absl::Hours(24) * (days == 0 ? kScrubDaysDefault : days);
  const auto turn =
      static_cast<uint64_t>((leader_.WallNow() - absl::UnixEpoch()) / (period / shards));
  if (std::exchange(turn_, turn).value_or(turn) != turn) {
    due_.insert(ShardId(static_cast<uint32_t>(turn % shards)));
  }
}

std::optional<PieceSet> StripeScrub::CodedPiecesOf(ChunkHandle handle) const {
  const ChunkTable* const table = leader_.catalog().chunks(handle.shard());
  const auto record = table == nullptr ? std::nullopt : table->GetChunk(handle.sequence());
  if (!record.has_value()) return std::nullopt;
  PieceSet pieces = PiecesOf(*table, handle.sequence(), *record);
  if (!pieces.layout.profile.coded()) return std::nullopt;
  return pieces;
}

void StripeScrub::Suspect(ChunkHandle fragment) {
  const std::optional<ChunkStatus> status = leader_.fleet.FindChunk(fragment);
  if (status.has_value() && status->stripe.has_value() &&
      status->stripe->index >= status->stripe->layout.profile.data &&
      suspects_.size() < kSuspectsMax) {
    suspects_.insert(status->stripe->chunk);
  }
}

std::optional<ServerIndex> StripeScrub::CheckerOf(ChunkHandle chunk) const {
  const std::optional<PieceSet> pieces = CodedPiecesOf(chunk);
  if (!pieces.has_value() || pieces->name != chunk.sequence()) return std::nullopt;
  const ChunkTable& table = *leader_.catalog().chunks(chunk.shard());
  const ChunkRecord named = *table.GetChunk(chunk.sequence());
  std::optional<ServerIndex> checker;
  bool complete = true;
  pieces->ForEach(table, [&](uint32_t index, const ChunkRecord& record) {
    const auto replicas =
        leader_.ReadableReplicas(ChunkHandle(chunk.shard(), pieces->piece(index)), record);
    complete &= !replicas.empty();
    if (!complete) return;
    const ServerIndex server(replicas.front().server_index());
    // On the server of the first parity, the check could be mistaken for that of its replica.
    if (!pieces->bundle.has_value() || named.FlagsOf(server) == 0) checker = server;
  });
  return complete ? checker : std::nullopt;
}

uint64_t StripeScrub::Check(ChunkHandle chunk, v1::TrafficClass traffic) {
  const std::optional<ServerIndex> checker = CheckerOf(chunk);
  if (!checker.has_value()) return 0;
  if (const std::optional<Bundle> bundle = CodedPiecesOf(chunk)->bundle) {
    return leader_.commands.Replicate(
        *checker, chunk, ParityCheck(leader_.DescribeBundle(chunk.shard(), *bundle), traffic));
  }
  const v1::Stripe stripe = leader_.DescribeStripe(chunk);
  const uint64_t id = leader_.commands.Replicate(*checker, chunk, ParityCheck(stripe, traffic));
  if (id == 0) return 0;
  for (const v1::Stripe::Fragment& fragment : stripe.fragments()) {
    leader_.commands.Label(ServerIndex(fragment.replicas(0).server_index()),
                           ChunkHandle(fragment.handle()), LabelOf(chunk, stripe));
  }
  return id;
}

std::optional<ChunkHandle> StripeScrub::Next() {
  for (const ChunkHandle suspect : suspects_) {
    if (CheckerOf(suspect).has_value()) return suspects_.extract(suspect).value();
  }
  std::erase_if(suspects_, [this](ChunkHandle chunk) { return !CodedPiecesOf(chunk).has_value(); });
  for (size_t visits = 0; visits < kScrubVisitsMax && !due_.empty(); ++visits) {
    if (!due_.contains(position_.shard())) position_ = ChunkHandle(*due_.begin(), 0);
    const ShardId shard = position_.shard();
    const ChunkTable* const table = leader_.catalog().chunks(shard);
    const auto next = table == nullptr ? std::nullopt : table->FirstFrom(position_.sequence());
    position_ = ChunkHandle(shard, next.has_value() ? *next + 1 : 0);
    if (!next.has_value()) {
      due_.erase(shard);
      continue;
    }
    const std::optional<PieceSet> pieces = CodedPiecesOf(ChunkHandle(shard, *next));
    if (!pieces.has_value() || pieces->piece(0) != *next) continue;
    const ChunkHandle chunk(shard, pieces->name);
    if (CheckerOf(chunk).has_value()) return chunk;
  }
  return std::nullopt;
}

void StripeScrub::Step() {
  if ((running_.has_value() && leader_.Now() < running_until_) ||
      leader_.copies.scheduler.loads(CopyBudget::kRepair).under_way() > 0) {
    return;
  }
  running_ = Next();
  running_until_ = leader_.Now() + kParityCheckTimeout;
  if (running_.has_value() && Check(*running_, v1::TRAFFIC_CLASS_REBALANCE) == 0) running_.reset();
}

bool StripeScrub::Recode(ChunkHandle piece) {
  const std::optional<PieceSet> pieces = CodedPiecesOf(piece);
  if (!pieces.has_value()) return false;
  if (pieces->bundle.has_value()) {
    leader_.bundles.Recode(piece);
  } else {
    leader_.conversions.Recode(ChunkHandle(piece.shard(), pieces->name));
  }
  return true;
}

void StripeScrub::RevisitWrongParity() {
  WrongParity& known = leader_.fleet.wrong_parity;
  auto it = known.lower_bound(next_wrong_);
  for (size_t left = kWrongParityPerTick; left > 0 && it != known.end(); --left) {
    it = Recode(*it) ? std::next(it) : known.erase(it);
  }
  next_wrong_ = it == known.end() ? ChunkHandle() : *it;
}

void StripeScrub::OnDerived(ChunkHandle handle, const absl::Status& status) {
  const std::optional<PieceSet> wrong =
      ReasonOf(status) == v1::REASON_CHECKSUM_MISMATCH ? CodedPiecesOf(handle) : std::nullopt;
  if (wrong.has_value()) {
    WrongParity& known = leader_.fleet.wrong_parity;
    if (known.size() < kWrongParityMax) known.emplace(handle.shard(), wrong->layout.first);
    Recode(handle);
  }
  if (running_ != handle) return;
  running_.reset();
  Step();
}

v1::Stripe DescribeStripe(const ChunkTable& table, ChunkHandle chunk, ReadableReplicasOf readable) {
  const ChunkRecord record = *table.GetChunk(chunk.sequence());
  const StripeLayout layout = record.stripe().value_or(StripeLayout{chunk.sequence(), {}});
  v1::Stripe stripe;
  layout.profile.CopyTo(stripe);
  stripe.set_length_bytes(record.length_bytes());
  stripe.set_crc32c(record.crc32c().value);
  table.ForEach(layout.first, layout.end(), [&](uint64_t sequence, const ChunkRecord& stored) {
    const ChunkHandle handle(chunk.shard(), sequence);
    v1::Stripe::Fragment& fragment = *stripe.add_fragments();
    fragment.set_handle(handle.value());
    fragment.set_crc32c(stored.crc32c().value);
    for (v1::ReplicaLocation& replica : readable(handle, stored)) {
      *fragment.add_replicas() = std::move(replica);
    }
  });
  return stripe;
}

v1::Bundle DescribeBundle(const ChunkTable& table, ShardId shard, const Bundle& bundle,
                          ReadableReplicasOf readable) {
  v1::Bundle described;
  bundle.profile.CopyTo(described);
  for (uint32_t i = 0; i < bundle.piece_count(); ++i) {
    const ChunkHandle handle(shard, bundle.piece(i));
    const ChunkRecord record = *table.Get(handle.sequence());
    v1::Bundle::Piece& piece = *described.add_pieces();
    piece.set_handle(handle.value());
    piece.set_length_bytes(record.length_bytes());
    piece.set_crc32c(record.crc32c().value);
    for (v1::ReplicaLocation& replica : readable(handle, record)) {
      *piece.add_replicas() = std::move(replica);
    }
  }
  return described;
}

uint32_t CountReadableFragments(const v1::Stripe& stripe) {
  return static_cast<uint32_t>(
      std::ranges::count_if(stripe.fragments(), &v1::Stripe::Fragment::replicas_size));
}

v1::StripeLabel LabelOf(ChunkHandle chunk, const v1::Stripe& stripe) {
  v1::StripeLabel label;
  label.set_chunk_handle(chunk.value());
  label.set_length_bytes(stripe.length_bytes());
  label.set_first_fragment(stripe.fragments(0).handle());
  ErasureProfile::Of(stripe).CopyTo(label);
  for (const v1::Stripe::Fragment& fragment : stripe.fragments()) {
    label.add_crc32c(fragment.crc32c());
  }
  return label;
}

v1::Command::Replicate ParityCheck(v1::Stripe stripe, v1::TrafficClass traffic) {
  for (int i = 0; i < static_cast<int>(stripe.parity_fragments()); ++i) {
    stripe.mutable_fragments(i)->clear_replicas();
  }
  v1::Command::Replicate check;
  check.set_length_bytes(stripe.length_bytes());
  check.set_crc32c(stripe.crc32c());
  check.set_traffic(traffic);
  v1::Command::Derivation& derivation = *check.mutable_derivation();
  *derivation.mutable_source() = std::move(stripe);
  ErasureProfile().CopyTo(derivation);
  derivation.set_check_only(true);
  return check;
}

v1::Command::Replicate ParityCheck(v1::Bundle bundle, v1::TrafficClass traffic) {
  const auto members = static_cast<int>(bundle.data_fragments());
  int longest = 0;
  for (int i = 1; i < members; ++i) {
    if (bundle.pieces(i).length_bytes() > bundle.pieces(longest).length_bytes()) longest = i;
  }
  for (int i = 0; i < static_cast<int>(bundle.parity_fragments()); ++i) {
    bundle.mutable_pieces((longest + i) % members)->clear_replicas();
  }
  v1::Command::Replicate check;
  check.set_length_bytes(bundle.pieces(longest).length_bytes());
  check.set_crc32c(bundle.pieces(longest).crc32c());
  check.set_traffic(traffic);
  v1::Command::Derivation& derivation = *check.mutable_derivation();
  *derivation.mutable_bundle() = std::move(bundle);
  derivation.set_index(static_cast<uint32_t>(longest));
  derivation.set_check_only(true);
  return check;
}

}  // namespace ballast::master
