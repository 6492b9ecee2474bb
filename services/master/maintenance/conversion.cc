// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/conversion.h"

#include <algorithm>
#include <utility>

#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/stripe.h"
#include "services/master/metadata/stripe_codec.h"

namespace ballast::master {
namespace {

// Longer than a chunk server works on one command.
constexpr absl::Duration kConversionTimeout = absl::Hours(1);
constexpr absl::Duration kFragmentReportTimeout = absl::Minutes(1);

absl::Status ConversionFailed(absl::string_view why) {
  return MakeError(v1::REASON_COPY_FAILED, why);
}

}  // namespace

Conversion::Conversion(ConversionTask task, uint64_t first_fragment, SteadyTime now)
    : task_(std::move(task)), first_fragment_(first_fragment), deadline_(now + kConversionTimeout) {
  for (const ServerIndex server : task_.servers) {
    const auto index = static_cast<uint32_t>(task_.profile.coded() ? pieces_.size() : 0);
    Piece& piece = pieces_.emplace_back();
    piece.derive.order = {Order::Kind::kDerive, server, HandleOf(index), index};
    piece.verify.order = {Order::Kind::kVerify, server, HandleOf(index), index};
    piece.label.order = {Order::Kind::kLabel, server, HandleOf(index), index};
  }
  decode_.order = {Order::Kind::kDecode, task_.servers.back(), HandleOf(task_.profile.fragments()),
                   0};
  decode_.done = !task_.profile.coded();
}

bool Conversion::OnResult(ServerIndex server, uint64_t command_id, const absl::Status& status) {
  const auto take = [&](Action& action) {
    if (command_id == 0 || action.command_id != command_id || action.order.server != server) {
      return false;
    }
    action.done = status.ok();
    if (!action.done) failure_.Update(status);
    return true;
  };
  return take(decode_) || std::any_of(pieces_.begin(), pieces_.end(), [&](Piece& piece) {
           return take(piece.derive) || take(piece.verify) || take(piece.label);
         });
}

void Conversion::OnSessionEnded(ServerIndex server) {
  if (std::count(task_.servers.begin(), task_.servers.end(), server) > 0) {
    failure_.Update(ConversionFailed("a server of the new stripe has disconnected"));
  }
}

bool Conversion::Advance(Action& action, const World& world) {
  if (!action.done && action.command_id == 0) action.command_id = world.send(action.order);
  return action.done;
}

absl::StatusOr<bool> Conversion::AdvancePiece(Piece& piece, const World& world) const {
  const Order& order = piece.derive.order;
  if (!world.takes_replicas(order.server)) {
    return ConversionFailed("a server of the new stripe no longer accepts data");
  }
  if (!Advance(piece.derive, world) || !Advance(piece.verify, world)) return false;
  const std::optional<ReplicaFacts> facts = world.reported(order.server, order.handle);
  if (!facts.has_value() && !piece.crc32c.has_value()) return false;
  if (!facts.has_value() || facts->corrupt ||
      facts->crc32c != piece.crc32c.value_or(facts->crc32c) ||
      facts->length_bytes != task_.geometry().FragmentBytes(order.index)) {
    return ConversionFailed("a new fragment is damaged or gone");
  }
  piece.crc32c = facts->crc32c;
  return true;
}

absl::StatusOr<bool> Conversion::Step(const World& world) {
  RETURN_IF_ERROR(failure_);
  if (world.now > deadline_) return ConversionFailed("timed out");
  bool stored = true;
  for (Piece& piece : pieces_) {
    ASSIGN_OR_RETURN(const bool done, AdvancePiece(piece, world));
    stored &= done;
  }
  if (!stored) {
    if (std::all_of(pieces_.begin(), pieces_.end(), [](const Piece& p) { return p.verify.done; })) {
      deadline_ = std::min(deadline_, world.now + kFragmentReportTimeout);
    }
    return false;
  }
  if (decode_.command_id == 0) deadline_ = world.now + kConversionTimeout;
  if (CombineFragments(task_.geometry(), Checksums()) != task_.facts.crc32c.value) {
    return ConversionFailed("the new data fragments do not have the chunk's checksum");
  }
  if (!Advance(decode_, world)) return false;
  bool labelled = true;
  for (Piece& piece : pieces_) labelled &= Advance(piece.label, world);
  return labelled;
}

std::vector<uint32_t> Conversion::Checksums() const {
  std::vector<uint32_t> checksums(task_.profile.fragments());
  for (const Piece& piece : pieces_) checksums[piece.derive.order.index] = *piece.crc32c;
  return checksums;
}

v1::master_log::Command Conversion::Command() const {
  v1::master_log::Command command;
  command.set_shard(task_.chunk.shard().value());
  v1::master_log::Command::ConvertChunk& op = *command.mutable_convert_chunk();
  op.set_handle(task_.chunk.value());
  op.set_if_first_fragment(task_.old_first_fragment);
  op.set_if_wanted_replicas(task_.facts.wanted_replicas);
  v1::master_log::SealedStripe& stripe = *op.mutable_stripe();
  *stripe.mutable_layout() = ToLogged({first_fragment_, task_.profile});
  for (const uint32_t crc32c : Checksums()) stripe.add_crc32c(crc32c);
  for (const ServerIndex server : task_.servers) stripe.add_server_indexes(server.value());
  return command;
}

}  // namespace ballast::master
