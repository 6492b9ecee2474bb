// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/crypto/envelope.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace ballast::s3::crypto {
namespace {

constexpr absl::string_view kDataKeyPurpose = "data key";
constexpr absl::string_view kRingPrefix = "1 ring ";
constexpr absl::string_view kCustomerPrefix = "1 customer ";

}  // namespace

Envelope Envelope::ForRing(const Key& data_key, absl::string_view ring_key_id,
                           const Key& ring_key) {
  Envelope envelope;
  envelope.ring_key_id_ = std::string(ring_key_id);
  envelope.wrapped_ = Wrap(ring_key, kDataKeyPurpose, data_key.Reveal());
  return envelope;
}

Envelope Envelope::ForCustomer(const Key& data_key, const Key& customer_key) {
  return ForRing(data_key, "", customer_key);
}

absl::StatusOr<Envelope> Envelope::Parse(absl::string_view text) {
  Envelope envelope;
  bool known = absl::ConsumePrefix(&text, kCustomerPrefix);
  if (!known && absl::ConsumePrefix(&text, kRingPrefix)) {
    const std::pair<absl::string_view, absl::string_view> fields =
        absl::StrSplit(text, absl::MaxSplits(' ', 1));
    envelope.ring_key_id_ = std::string(fields.first);
    text = fields.second;
    known = !fields.first.empty();
  }
  if (!known || !absl::Base64Unescape(text, &envelope.wrapped_) ||
      envelope.wrapped_.size() != kSaltBytes + kKeyBytes + kTagBytes) {
    return absl::DataLossError("the object's data key is damaged, or from a newer release");
  }
  return envelope;
}

bool Envelope::IsCustomer(absl::string_view text) {
  return absl::StartsWith(text, kCustomerPrefix);
}

std::string Envelope::Encode() const {
  const std::string wrapped = absl::Base64Escape(wrapped_);
  return is_customer() ? absl::StrCat(kCustomerPrefix, wrapped)
                       : absl::StrCat(kRingPrefix, ring_key_id_, " ", wrapped);
}

std::optional<Key> Envelope::Open(const Key& key) const {
  return Key::FromBytes(Unwrap(key, kDataKeyPurpose, wrapped_).value_or(""));
}

}  // namespace ballast::s3::crypto
