// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/bundle_codec.h"

#include <algorithm>

#include "common/types/bundle.h"

namespace ballast::master {

v1::master_log::Bundle ToLogged(const Bundle& bundle) {
  v1::master_log::Bundle logged;
  logged.set_first_parity(bundle.first_parity);
  logged.set_parity_fragments(bundle.profile.parity);
  logged.mutable_members()->Add(bundle.members.begin(), bundle.members.end());
  logged.set_dead_mask(bundle.dead_mask);
  logged.set_draining(bundle.draining);
  return logged;
}

std::optional<Bundle> ParseBundle(const v1::master_log::Bundle& logged) {
  Bundle bundle;
  bundle.profile = {static_cast<uint32_t>(logged.members_size()), logged.parity_fragments()};
  if (!bundle.profile.coded() || !bundle.profile.valid() ||
      logged.dead_mask() >= (1u << bundle.profile.data) - 1) {
    return std::nullopt;
  }
  bundle.first_parity = logged.first_parity();
  bundle.members.assign(logged.members().begin(), logged.members().end());
  bundle.dead_mask = static_cast<uint8_t>(logged.dead_mask());
  bundle.draining = logged.draining();
  for (uint32_t i = 0; i < bundle.piece_count(); ++i) {
    const uint64_t piece = bundle.piece(i);
    if (piece == 0 || piece > ChunkHandle::kSequenceMax || bundle.IndexOf(piece) != i)
      return std::nullopt;
  }
  return bundle;
}

bool HasValidLengths(const Bundle& bundle, absl::Span<const uint32_t> lengths) {
  if (lengths.size() != bundle.piece_count()) return false;
  const auto parity = lengths.begin() + bundle.profile.data;
  const auto [shortest, longest] = std::minmax_element(lengths.begin(), parity);
  return *shortest > 0 && *longest < kCodedChunkBytesMin &&
         std::count(parity, lengths.end(), BundleParityBytes(bundle.profile.data, *longest)) ==
             lengths.end() - parity;
}

}  // namespace ballast::master
