// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/crypto/envelope.h"

#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "gateway/s3/crypto/key_ring.h"

namespace ballast::s3::crypto {
namespace {

constexpr absl::string_view kDataKeyPurpose = "data key";
constexpr absl::string_view kRingPrefix = "1 ring ";
constexpr absl::string_view kCustomerPrefix = "1 customer ";
constexpr absl::string_view kKmsPrefix = "1 kms ";
constexpr char kNoContext[] = "-";

std::string DataKeyPurpose(const std::optional<KmsChoice>& kms) {
  return kms.has_value() ? absl::StrCat(kDataKeyPurpose, " ", kms->context)
                         : std::string(kDataKeyPurpose);
}

}  // namespace

std::string KmsChoice::name() const {
  return std::string(absl::StripPrefix(key_id, kKmsArnPrefix));
}

Envelope Envelope::ForKms(const Key& data_key, const KmsChoice& choice, const Key& named_key) {
  Envelope envelope;
  envelope.ring_key_id_ = named_key.Fingerprint();
  envelope.kms_ = choice;
  envelope.wrapped_ = Wrap(named_key, DataKeyPurpose(envelope.kms_), data_key.Reveal());
  return envelope;
}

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
  } else if (!known && absl::ConsumePrefix(&text, kKmsPrefix)) {
    std::vector<absl::string_view> fields = absl::StrSplit(text, absl::MaxSplits(' ', 3));
    fields.resize(4);
    envelope.ring_key_id_ = std::string(fields[0]);
    text = fields[1];
    envelope.kms_ =
        KmsChoice{std::string(fields[3]), std::string(fields[2] == kNoContext ? "" : fields[2])};
    known = !fields[0].empty() && IsKeyName(envelope.kms_->name()) &&
            absl::c_all_of(fields[2], absl::ascii_isgraph);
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

std::optional<KmsChoice> Envelope::KmsOf(absl::string_view text) {
  if (!absl::StartsWith(text, kKmsPrefix)) return std::nullopt;
  const absl::StatusOr<Envelope> envelope = Parse(text);
  return envelope.ok() ? envelope->kms_ : std::nullopt;
}

std::string Envelope::Encode() const {
  const std::string wrapped = absl::Base64Escape(wrapped_);
  if (kms_.has_value()) {
    return absl::StrCat(kKmsPrefix, ring_key_id_, " ", wrapped, " ",
                        kms_->context.empty() ? kNoContext : kms_->context, " ", kms_->key_id);
  }
  return is_customer() ? absl::StrCat(kCustomerPrefix, wrapped)
                       : absl::StrCat(kRingPrefix, ring_key_id_, " ", wrapped);
}

std::optional<Key> Envelope::Open(const Key& key) const {
  return Key::FromBytes(Unwrap(key, DataKeyPurpose(kms_), wrapped_).value_or(""));
}

}  // namespace ballast::s3::crypto
