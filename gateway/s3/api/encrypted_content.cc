// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/encrypted_content.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

constexpr absl::string_view kChecksumsPurpose = "checksums";
constexpr uint64_t kStoredPieceBytes = MiB(1);

absl::Status ReadExactly(client::Source& source, uint64_t offset, std::string& out) {
  const client::Cancellation never;
  ASSIGN_OR_RETURN(const size_t got, source.ReadAt(offset, out.data(), out.size(), never));
  return got == out.size() ? absl::OkStatus() : absl::DataLossError("the object ended early");
}

class EncryptingSource final : public client::Source {
 public:
  EncryptingSource(std::unique_ptr<client::Source> plain, const DataKey& key, uint32_t part_number)
      : plain_(std::move(plain)), encryptor_(key.key, crypto::NewFrameHeader(part_number)) {}

  bool rereadable() const override { return false; }
  std::optional<uint64_t> size_bytes() const override {
    const std::optional<uint64_t> size = plain_->size_bytes();
    // A declared length may be any number, and must not wrap around.
    if (!size.has_value() || *size > UINT64_MAX / 2) return size;
    return crypto::SegmentStoredBytes(*size);
  }
  absl::StatusOr<size_t> ReadAt(uint64_t, char* out, size_t bytes,
                                const client::Cancellation& stop) override {
    const auto read = [&](char* into, size_t wanted) {
      absl::StatusOr<size_t> got = plain_->ReadAt(plain_offset_, into, wanted, stop);
      plain_offset_ += got.value_or(0);
      return got;
    };
    return encryptor_.Read(read, out, bytes);
  }
  absl::Status CheckUnchanged() override { return plain_->CheckUnchanged(); }

 private:
  const std::unique_ptr<client::Source> plain_;
  crypto::Encryptor encryptor_;
  uint64_t plain_offset_ = 0;
};

class PlaintextReader final : public BodyReader {
 public:
  // `decryptor` is null if the stored bytes are the plaintext.
  PlaintextReader(std::unique_ptr<client::Source> stored,
                  std::unique_ptr<crypto::Decryptor> decryptor)
      : stored_(std::move(stored)), decryptor_(std::move(decryptor)) {}

  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    while (unread_.empty() && offset_ < *stored_->size_bytes()) RETURN_IF_ERROR(Fill());
    const size_t copied = unread_.copy(into.data(), into.size());
    unread_.remove_prefix(copied);
    return copied;
  }

 private:
  absl::Status Fill() {
    piece_.resize(std::min(kStoredPieceBytes, *stored_->size_bytes() - offset_));
    RETURN_IF_ERROR(ReadExactly(*stored_, offset_, piece_));
    offset_ += piece_.size();
    if (decryptor_ == nullptr) {
      unread_ = piece_;
      return absl::OkStatus();
    }
    decrypted_.clear();
    RETURN_IF_ERROR(decryptor_->Add(piece_, [&](absl::string_view plain) {
      decrypted_.append(plain.data(), plain.size());
      return absl::OkStatus();
    }));
    unread_ = decrypted_;
    return absl::OkStatus();
  }

  const std::unique_ptr<client::Source> stored_;
  const std::unique_ptr<crypto::Decryptor> decryptor_;
  uint64_t offset_ = 0;
  std::string piece_;
  std::string decrypted_;
  absl::string_view unread_;  // of one of the two
};

absl::StatusOr<crypto::SegmentMap> SegmentsOf(client::Client& client,
                                              const v1::ObjectInfo& object) {
  if (MetadataOf(object, kPlainSizeName).empty()) {
    return crypto::SegmentMap::OfSizes({PlainSizeOf(object)});
  }
  const absl::string_view groups = MetadataOf(object, kPartGroupsName);
  if (groups.empty()) return crypto::SegmentMap::OfSizes(PartSizesOf(object));
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Source> stored, client.OpenSource(object));
  return crypto::SegmentMap::OfGroups(groups,
                                      [stored](uint64_t offset) -> absl::StatusOr<std::string> {
                                        std::string trailer(crypto::kTrailerBytes, '\0');
                                        RETURN_IF_ERROR(ReadExactly(*stored, offset, trailer));
                                        return trailer;
                                      });
}

}  // namespace

std::unique_ptr<client::Source> MakeEncryptingSource(std::unique_ptr<client::Source> plain,
                                                     const DataKey& key, uint32_t part_number) {
  return std::make_unique<EncryptingSource>(std::move(plain), key, part_number);
}

absl::StatusOr<std::unique_ptr<crypto::Decryptor>> OpenDecryptor(client::Client& client,
                                                                 const v1::ObjectInfo& object,
                                                                 const DataKey& key,
                                                                 const client::ByteRange& range) {
  ASSIGN_OR_RETURN(crypto::SegmentMap segments, SegmentsOf(client, object));
  const uint64_t size = PlainSizeOf(object);
  if (object.size_bytes() == 0 || segments.stored_bytes() != object.size_bytes() ||
      segments.plain_bytes() != size) {
    return absl::DataLossError("the size of the encrypted object does not match its metadata");
  }
  return crypto::Decryptor::Open(key.key, std::move(segments), range.offset_bytes,
                                 range.length_bytes.value_or(size - range.offset_bytes));
}

absl::StatusOr<std::unique_ptr<BodyReader>> OpenPlaintext(client::Client& client,
                                                          const v1::ObjectInfo& object,
                                                          const std::optional<DataKey>& key,
                                                          const client::ByteRange& range) {
  std::unique_ptr<crypto::Decryptor> decryptor;
  client::ByteRange stored_range = range;
  if (key.has_value()) {
    ASSIGN_OR_RETURN(decryptor, OpenDecryptor(client, object, *key, range));
    stored_range = {decryptor->stored_offset(), decryptor->stored_bytes()};
  }
  ASSIGN_OR_RETURN(auto stored, client.OpenSource(object, stored_range));
  return std::make_unique<PlaintextReader>(std::move(stored), std::move(decryptor));
}

std::string EtagOfMd5(absl::string_view md5, const std::optional<DataKey>& key) {
  if (!key.has_value() || !key->is_customer) return absl::BytesToHexString(md5);
  return absl::BytesToHexString(key->key.Derive("etag", md5).Reveal().substr(0, md5.size()));
}

void SealChecksums(const std::optional<DataKey>& key, client::MetadataPairs& metadata) {
  if (!key.has_value() || !key->is_customer) return;
  const auto is_digest = [](const auto& entry) {
    return IsChecksumName(entry.first) || entry.first == kPartChecksumsName;
  };
  std::string lines;
  for (const auto& entry : metadata) {
    if (is_digest(entry)) absl::StrAppend(&lines, entry.first, " ", entry.second, "\n");
  }
  if (lines.empty()) return;
  std::erase_if(metadata, is_digest);
  metadata.emplace_back(kSealedChecksumsName,
                        absl::Base64Escape(crypto::Wrap(key->key, kChecksumsPurpose, lines)));
}

absl::StatusOr<client::MetadataPairs> UnsealChecksums(const std::optional<DataKey>& key,
                                                      absl::string_view sealed) {
  client::MetadataPairs entries;
  if (!key.has_value() || sealed.empty()) return entries;
  std::optional<std::string> lines;
  if (std::string wrapped; absl::Base64Unescape(sealed, &wrapped)) {
    lines = crypto::Unwrap(key->key, kChecksumsPurpose, wrapped);
  }
  if (!lines.has_value()) return absl::DataLossError("the encrypted checksums are damaged");
  for (const absl::string_view line : absl::StrSplit(*lines, '\n', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> entry = absl::StrSplit(line, ' ');
    entries.push_back(entry);
  }
  return entries;
}

}  // namespace ballast::s3
