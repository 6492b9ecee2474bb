// SPDX-License-Identifier: Apache-2.0
#include "common/types/chunks/stripe.h"

#include <algorithm>
#include <set>

#include "absl/algorithm/container.h"
#include "common/base/crc.h"
#include "common/base/reed_solomon.h"
#include "common/types/error.h"

namespace ballast {

absl::Status ValidateStripe(const v1::Stripe& stripe) {
  const StripeGeometry geometry = GeometryOf(stripe);
  if (!geometry.valid() ||
      static_cast<uint32_t>(stripe.fragments_size()) != geometry.profile.fragments()) {
    return InvalidArgument("stripe: its profile, length and fragments do not match");
  }
  if (!stripe.has_bundle()) return absl::OkStatus();
  const auto is_chunk = [&](const v1::Bundle::Piece& piece) {
    return piece.handle() == stripe.fragments(0).handle() &&
           piece.length_bytes() == stripe.length_bytes();
  };
  if (geometry.profile.coded() || absl::c_none_of(stripe.bundle().pieces(), is_chunk)) {
    return InvalidArgument("stripe: the chunk is not a piece of its bundle");
  }
  return ValidateBundle(stripe.bundle());
}

uint32_t CombineFragments(const StripeGeometry& geometry, absl::Span<const uint32_t> crc32c) {
  Crc32c whole;
  for (uint32_t i = 0; i < geometry.profile.data; ++i) {
    whole = ConcatCrc32c(whole, Crc32c{crc32c[i]}, geometry.FragmentBytes(i));
  }
  return whole.value;
}

uint32_t DecodeSets::ParityOf(absl::Span<const uint32_t> inputs) const {
  uint32_t parity = 0;
  for (const uint32_t index : inputs) parity |= index >= data_fragments_ ? 1U << index : 0;
  return parity;
}

std::vector<uint32_t> DecodeSets::Next(absl::Span<const uint32_t> candidates) const {
  if (candidates.size() < data_fragments_) return {};
  std::vector<uint8_t> chosen(candidates.size());
  std::fill_n(chosen.begin(), data_fragments_, 1);
  do {
    std::vector<uint32_t> inputs;
    for (size_t i = 0; i < candidates.size(); ++i) {
      if (chosen[i] != 0) inputs.push_back(candidates[i]);
    }
    const uint32_t parity = ParityOf(inputs);
    if (absl::c_none_of(wrong_, [&](uint32_t wrong) { return (parity & wrong) == wrong; })) {
      return inputs;
    }
  } while (std::prev_permutation(chosen.begin(), chosen.end()));
  return {};
}

namespace {

constexpr absl::string_view kBundleMagic = "BLSTBNDL";
constexpr uint8_t kBundleVersion = 1;

template <typename T>
void PutTrailerField(T value, std::string& out) {
  for (size_t i = 0; i < sizeof(T); ++i) out.push_back(static_cast<char>(value >> (8 * i)));
}

template <typename T>
T TakeTrailerField(absl::string_view& in) {
  uint64_t value = 0;
  for (size_t i = 0; i < sizeof(T); ++i) value |= uint64_t{static_cast<uint8_t>(in[i])} << (8 * i);
  in.remove_prefix(sizeof(T));
  return static_cast<T>(value);
}

std::string EncodeBundleTrailer(const v1::Bundle& bundle, uint32_t index) {
  const auto members = static_cast<int>(bundle.data_fragments());
  std::string out;
  for (int i = 0; i < members; ++i) {
    PutTrailerField(bundle.pieces(i).handle(), out);
    PutTrailerField(bundle.pieces(i).length_bytes(), out);
    PutTrailerField(bundle.pieces(i).crc32c(), out);
  }
  PutTrailerField(bundle.pieces(members).handle(), out);
  for (const uint32_t field : {bundle.data_fragments(), bundle.parity_fragments(), index}) {
    PutTrailerField(static_cast<uint8_t>(field), out);
  }
  PutTrailerField(kBundleVersion, out);
  out.append(kBundleMagic.data(), kBundleMagic.size());
  PutTrailerField(ComputeCrc32c(out).value, out);
  return out;
}

}  // namespace

absl::Status ValidateBundle(const v1::Bundle& bundle) {
  const ErasureProfile profile = ErasureProfile::Of(bundle);
  if (!profile.coded() || !profile.valid() ||
      static_cast<uint32_t>(bundle.pieces_size()) != profile.fragments()) {
    return InvalidArgument("bundle: its profile and pieces do not match");
  }
  const ChunkHandle first_parity(bundle.pieces(static_cast<int>(profile.data)).handle());
  std::set<ChunkHandle> handles;
  uint32_t longest = 0;
  for (uint32_t i = 0; i < profile.fragments(); ++i) {
    const v1::Bundle::Piece& piece = bundle.pieces(static_cast<int>(i));
    const ChunkHandle handle(piece.handle());
    const bool is_member = i < profile.data;
    if (handle.sequence() == 0 || IsView(handle) || handle.shard() != first_parity.shard() ||
        !handles.insert(handle).second ||
        (!is_member && piece.handle() != first_parity.value() + (i - profile.data))) {
      return InvalidArgument("bundle: a piece has an invalid handle");
    }
    const uint32_t length = piece.length_bytes();
    if (is_member ? length == 0 || length >= kCodedChunkBytesMin
                  : length != BundleParityBytes(profile.data, longest)) {
      return InvalidArgument("bundle: a piece has an invalid length");
    }
    if (is_member) longest = std::max(longest, length);
  }
  return absl::OkStatus();
}

std::string ComputeBundlePiece(const v1::Bundle& bundle, uint32_t index,
                               absl::Span<const uint32_t> inputs,
                               absl::Span<const char* const> data) {
  static constexpr char kPadding[4096] = {};
  const auto length_of = [&](uint32_t i) -> size_t {
    return bundle.pieces(static_cast<int>(i)).length_bytes();
  };
  const std::string trailer =
      index < bundle.data_fragments() ? "" : EncodeBundleTrailer(bundle, index);
  std::string out(length_of(index), '\0');
  const size_t coded_bytes = out.size() - trailer.size();
  const ReedSolomon codec(inputs, {index});
  std::vector<const char*> buffers(inputs.size());
  for (size_t at = 0; at < coded_bytes;) {
    size_t bytes = coded_bytes - at;
    for (size_t i = 0; i < inputs.size(); ++i) {
      const size_t length = length_of(inputs[i]);
      buffers[i] = at < length ? data[i] + at : kPadding;
      bytes = std::min(bytes, at < length ? length - at : sizeof(kPadding));
    }
    codec.Apply(buffers, {out.data() + at}, bytes);
    at += bytes;
  }
  trailer.copy(out.data() + coded_bytes, trailer.size());
  return out;
}

std::optional<v1::Bundle> ParseBundleTrailer(ChunkHandle handle, absl::string_view parity) {
  if (parity.size() < BundleTrailerBytes(0) || parity.size() > kBundlePieceBytesMax) {
    return std::nullopt;
  }
  absl::string_view in = parity.substr(parity.size() - BundleTrailerBytes(0));
  const auto first_parity = TakeTrailerField<uint64_t>(in);
  ErasureProfile profile;
  profile.data = TakeTrailerField<uint8_t>(in);
  profile.parity = TakeTrailerField<uint8_t>(in);
  const uint64_t number = handle.value() - first_parity;
  if (number >= profile.parity || parity.size() < BundleTrailerBytes(profile.data)) {
    return std::nullopt;
  }
  v1::Bundle bundle;
  profile.CopyTo(bundle);
  in = parity.substr(parity.size() - BundleTrailerBytes(profile.data));
  for (uint32_t i = 0; i < profile.data; ++i) {
    v1::Bundle::Piece& member = *bundle.add_pieces();
    member.set_handle(TakeTrailerField<uint64_t>(in));
    member.set_length_bytes(TakeTrailerField<uint32_t>(in));
    member.set_crc32c(TakeTrailerField<uint32_t>(in));
  }
  for (uint32_t i = 0; i < profile.parity; ++i) {
    v1::Bundle::Piece& piece = *bundle.add_pieces();
    piece.set_handle(first_parity + i);
    piece.set_length_bytes(static_cast<uint32_t>(parity.size()));
    if (i == number) piece.set_crc32c(ComputeCrc32c(parity).value);
  }
  // The comparison covers the index, version, magic and checksum.
  const auto index = static_cast<uint32_t>(profile.data + number);
  if (!ValidateBundle(bundle).ok() || !absl::EndsWith(parity, EncodeBundleTrailer(bundle, index))) {
    return std::nullopt;
  }
  return bundle;
}

}  // namespace ballast
