// SPDX-License-Identifier: Apache-2.0
#include "common/security/tls_records.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"

namespace ballast::security {
namespace {

// record = header, encrypted(content, type, zeros), tag
constexpr size_t kRecordHeaderBytes = 5;
constexpr size_t kRecordTagBytes = 16;
constexpr size_t kRecordOverheadBytes = kRecordHeaderBytes + 1 + kRecordTagBytes;
constexpr size_t kRecordContentBytesMax = KiB(16);
constexpr char kApplicationData = 23;
constexpr absl::string_view kRecordPrefix = "\x17\x03\x03";

// The records of one system call. They stay in the processor's cache together with the plain text.
using RecordBuffer = std::array<char, KiB(136)>;

// Shared by all connections, so that the buffer in use is one that is in the cache.
class RecordBuffers {
 public:
  static RecordBuffers& Get() {
    static auto* const buffers = new RecordBuffers;
    return *buffers;
  }
  std::unique_ptr<RecordBuffer> Take() {
    absl::MutexLock lock(&mu_);
    if (free_.empty()) return std::make_unique_for_overwrite<RecordBuffer>();
    std::unique_ptr<RecordBuffer> buffer = std::move(free_.back());
    free_.pop_back();
    return buffer;
  }
  void Return(std::unique_ptr<RecordBuffer> buffer) {
    absl::MutexLock lock(&mu_);
    if (free_.size() < kKeptMax) free_.push_back(std::move(buffer));
  }

 private:
  static constexpr size_t kKeptMax = 16;
  absl::Mutex mu_;
  std::vector<std::unique_ptr<RecordBuffer>> free_ ABSL_GUARDED_BY(mu_);
};

// HKDF-Expand-Label with an empty context, for at most 32 bytes (RFC 8446, section 7.1).
std::string ExpandLabel(absl::string_view secret, const std::string& label, char bytes) {
  const std::string info = std::string{'\0', bytes, static_cast<char>(label.size())} + label + '\0';
  return HmacSha256(secret, info + '\1').substr(0, static_cast<size_t>(bytes));
}

// One direction of a connection.
class RecordCipher {
 public:
  RecordCipher(absl::string_view secret, bool encrypts) : iv_(ExpandLabel(secret, "tls13 iv", 12)) {
    const std::string key = ExpandLabel(secret, "tls13 key", 16);
    CHECK(EVP_CipherInit_ex2(context_.get(), EVP_aes_128_gcm(), Bytes(key.data()), nullptr,
                             encrypts ? 1 : 0, nullptr) == 1);
  }

  // Writes content.size() + kRecordOverheadBytes.
  void Encrypt(absl::string_view content, char* record) {
    const size_t length = content.size() + 1 + kRecordTagBytes;
    kRecordPrefix.copy(record, kRecordPrefix.size());
    record[3] = static_cast<char>(length >> 8);
    record[4] = static_cast<char>(length & 0xff);
    char* const type = record + kRecordHeaderBytes + content.size();
    Begin(record);
    Update(content.data(), content.size(), record + kRecordHeaderBytes);
    Update(&kApplicationData, 1, type);
    CHECK(End());
    CHECK(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_GCM_GET_TAG, kRecordTagBytes, type + 1) ==
          1);
  }

  // Decrypts a record of bytes + kRecordOverheadBytes into `out`, and returns the length of its content.
  absl::StatusOr<size_t> Decrypt(char* record, size_t bytes, char* out) {
    char* const last = record + kRecordHeaderBytes + bytes;
    char type = 0;
    Begin(record);
    Update(record + kRecordHeaderBytes, bytes, out);
    Update(last, 1, &type);
    CHECK(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_GCM_SET_TAG, kRecordTagBytes, last + 1) ==
          1);
    if (!End()) {
      std::memset(out, 0, bytes);
      return absl::UnavailableError("TLS: a record is not authentic");
    }
    while (type == 0 && bytes > 0) type = out[--bytes];
    if (type != kApplicationData)
      return absl::UnavailableError("TLS: the peer ended the connection");
    return bytes;
  }

 private:
  static const unsigned char* Bytes(const char* text) {
    return reinterpret_cast<const unsigned char*>(text);
  }

  void Begin(const char* header) {
    std::string nonce = iv_;
    auto byte = nonce.rbegin();
    for (uint64_t rest = sequence_++; rest != 0; rest >>= 8)
      *byte++ ^= static_cast<char>(rest & 0xff);
    CHECK(EVP_CipherInit_ex2(context_.get(), nullptr, nullptr, Bytes(nonce.data()), -1, nullptr) ==
          1);
    Update(header, kRecordHeaderBytes, /*out=*/nullptr);
  }
  void Update(const char* in, size_t bytes, char* out) {
    int written = 0;
    CHECK(bytes == 0 || EVP_CipherUpdate(context_.get(), reinterpret_cast<unsigned char*>(out),
                                         &written, Bytes(in), static_cast<int>(bytes)) == 1);
  }
  bool End() {
    unsigned char unused[kRecordTagBytes];
    int written = 0;
    return EVP_CipherFinal_ex(context_.get(), unused, &written) == 1;
  }

  const std::string iv_;
  uint64_t sequence_ = 0;
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> context_{
      EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free};
};

class TlsRecordStream final : public ByteStream {
 public:
  TlsRecordStream(ByteStream& below, absl::string_view send_secret,
                  absl::string_view receive_secret)
      : below_(below),
        sender_(send_secret, /*encrypts=*/true),
        receiver_(receive_secret, /*encrypts=*/false) {}

  absl::StatusOr<size_t> ReadSome(char* out, size_t bytes) override {
    size_t got = 0;
    while (read_status_.ok() && got == 0 && plain_.empty()) {
      const absl::StatusOr<size_t> direct = ReadRecord(out, bytes);
      read_status_ = direct.status();
      got = direct.value_or(0);
    }
    RETURN_IF_ERROR(read_status_);
    if (got == 0) {
      got = plain_.copy(out, bytes);
      plain_.remove_prefix(got);
    }
    if (large_ != nullptr && got == bytes && plain_.empty() && unread_.size() <= small_.size()) {
      MoveUnreadTo(small_.data());
      RecordBuffers::Get().Return(std::move(large_));
    }
    return got;
  }

  absl::Status Write(absl::Span<const absl::string_view> pieces) override {
    std::unique_ptr<RecordBuffer> buffer = RecordBuffers::Get().Take();
    size_t used = 0;
    for (const absl::string_view piece : pieces) {
      for (size_t at = 0; at < piece.size(); at += kRecordContentBytesMax) {
        const absl::string_view content = piece.substr(at, kRecordContentBytesMax);
        if (used + content.size() + kRecordOverheadBytes > buffer->size()) {
          RETURN_IF_ERROR(below_.Write({absl::string_view(buffer->data(), used)}));
          used = 0;
        }
        sender_.Encrypt(content, buffer->data() + used);
        used += content.size() + kRecordOverheadBytes;
      }
    }
    RETURN_IF_ERROR(below_.Write({absl::string_view(buffer->data(), used)}));
    RecordBuffers::Get().Return(std::move(buffer));
    return absl::OkStatus();
  }

 private:
  // Returns how much went into `out`. Content that does not fit there goes into plain_ instead.
  absl::StatusOr<size_t> ReadRecord(char* out, size_t bytes) {
    RETURN_IF_ERROR(Fill(kRecordHeaderBytes, bytes));
    const size_t length = kRecordHeaderBytes + size_t{static_cast<uint8_t>(unread_[3])} * 256 +
                          static_cast<uint8_t>(unread_[4]);
    if (absl::string_view(unread_.data(), kRecordPrefix.size()) != kRecordPrefix ||
        length < kRecordOverheadBytes || length > kRecordOverheadBytes + kRecordContentBytesMax) {
      return absl::UnavailableError("TLS: malformed record");
    }
    RETURN_IF_ERROR(Fill(length, bytes));
    char* const record = unread_.data();
    unread_.remove_prefix(length);
    const size_t padded = length - kRecordOverheadBytes;
    if (padded <= bytes) return receiver_.Decrypt(record, padded, out);
    ASSIGN_OR_RETURN(const size_t content,
                     receiver_.Decrypt(record, padded, record + kRecordHeaderBytes));
    plain_ = {record + kRecordHeaderBytes, content};
    return 0;
  }

  // Until unread_ has `needed` bytes. It reads little beyond the records for `wanted` bytes of content, so
  // that what is left afterwards fits into small_. Requires: plain_ is empty.
  absl::Status Fill(size_t needed, size_t wanted) {
    if (unread_.size() >= needed) return absl::OkStatus();
    const size_t expected =
        std::max(needed, wanted + CeilDiv(wanted, kRecordContentBytesMax) * kRecordOverheadBytes);
    if (large_ == nullptr && expected > small_.size()) large_ = RecordBuffers::Get().Take();
    MoveUnreadTo(large_ == nullptr ? small_.data() : large_->data());
    const size_t limit =
        large_ == nullptr ? small_.size() : std::min(large_->size(), expected + small_.size());
    while (unread_.size() < needed) {
      ASSIGN_OR_RETURN(const size_t got, below_.ReadSome(unread_.end(), limit - unread_.size()));
      unread_ = {unread_.data(), unread_.size() + got};
    }
    return absl::OkStatus();
  }

  void MoveUnreadTo(char* buffer) {
    std::memmove(buffer, unread_.data(), unread_.size());
    unread_ = {buffer, unread_.size()};
  }

  ByteStream& below_;
  RecordCipher sender_;
  RecordCipher receiver_;
  absl::Status read_status_;
  std::array<char, KiB(2)> small_;
  std::unique_ptr<RecordBuffer> large_;
  // These two are in large_ if there is one, and otherwise in small_.
  absl::Span<char> unread_{small_.data(), 0};
  absl::string_view plain_;
};

}  // namespace

std::unique_ptr<ByteStream> MakeTlsRecordStream(ByteStream& below, absl::string_view send_secret,
                                                absl::string_view receive_secret) {
  return std::make_unique<TlsRecordStream>(below, send_secret, receive_secret);
}

}  // namespace ballast::security
