// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/key_ring.h"

#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace ballast::s3::crypto {
namespace {

constexpr absl::string_view kRingTitle = "ballast key ring, format 1\n";
constexpr absl::string_view kRingKeyPurpose = "ring key";
constexpr absl::string_view kSealingKeyWord = "sealing-key";
constexpr absl::string_view kKeyFileWord = "key-file";
constexpr absl::string_view kVaultWord = "vault";

absl::Status DamagedRing() {
  return absl::DataLossError("the key ring is damaged, or from a newer release");
}

bool IsHex(absl::string_view text, size_t digits) {
  return text.size() == digits && absl::c_all_of(text, absl::ascii_isxdigit);
}

bool IsFingerprint(absl::string_view text) { return IsHex(text, 16); }

bool ParseMasterLine(const std::vector<absl::string_view>& words, WrappedRing& ring) {
  if (words.size() < 3 || words[0] != "master" || !IsFingerprint(words[2])) return false;
  ring.master_fingerprint = std::string(words[2]);
  if (words[1] == kVaultWord && words.size() == 5) {
    ring.master_source = MasterKey::Source::kVault;
    ring.in_vault = {std::string(words[3]), std::string(words[4])};
    return IsKeyName(words[3]) && absl::StartsWith(words[4], "vault:");
  }
  if (words[1] == kKeyFileWord) ring.master_source = MasterKey::Source::kKeyFile;
  return words.size() == 3 && (words[1] == kKeyFileWord || words[1] == kSealingKeyWord);
}

}  // namespace

RingKey RingKey::Generate(uint64_t now_unix_ms) {
  const Key key = Key::Random();
  return {key.Fingerprint(), now_unix_ms, key};
}

WrappedRing WrappedRing::Of(const KeyRing& ring, const MasterKey& master) {
  WrappedRing wrapped{master.source, master.key.Fingerprint(), {}, master.in_vault};
  for (const RingKey& one : ring) {
    wrapped.entries.push_back(
        {one.id, one.created_unix_ms, Wrap(master.key, kRingKeyPurpose, one.key.Reveal())});
  }
  return wrapped;
}

std::string WrappedRing::Encode() const {
  const bool in_file = master_source == MasterKey::Source::kKeyFile;
  std::string text = absl::StrCat(kRingTitle, "master ");
  if (master_source == MasterKey::Source::kVault) {
    absl::StrAppend(&text, kVaultWord, " ", master_fingerprint, " ", in_vault.transit_key, " ",
                    in_vault.wrapped, "\n");
  } else {
    absl::StrAppend(&text, in_file ? kKeyFileWord : kSealingKeyWord, " ", master_fingerprint, "\n");
  }
  for (const Entry& entry : entries) {
    absl::StrAppend(&text, "key ", entry.id, " ", entry.created_unix_ms, " ",
                    absl::Base64Escape(entry.wrapped), "\n");
  }
  return text;
}

absl::StatusOr<WrappedRing> WrappedRing::Parse(absl::string_view text) {
  if (!absl::ConsumePrefix(&text, kRingTitle) || !absl::ConsumeSuffix(&text, "\n")) {
    return DamagedRing();
  }
  WrappedRing ring;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::vector<absl::string_view> words = absl::StrSplit(line, absl::MaxSplits(' ', 4));
    if (ring.master_fingerprint.empty()) {
      if (!ParseMasterLine(words, ring)) return DamagedRing();
      continue;
    }
    Entry entry;
    if (words.size() != 4 || words[0] != "key" || !IsFingerprint(words[1]) ||
        !absl::SimpleAtoi(words[2], &entry.created_unix_ms) ||
        !absl::Base64Unescape(words[3], &entry.wrapped) || ring.entries.size() == kRingKeysMax) {
      return DamagedRing();
    }
    entry.id = std::string(words[1]);
    ring.entries.push_back(std::move(entry));
  }
  if (ring.entries.empty()) return DamagedRing();
  return ring;
}

absl::StatusOr<KeyRing> WrappedRing::Open(const Key& master) const {
  KeyRing ring;
  for (const Entry& entry : entries) {
    const std::optional<Key> key =
        Key::FromBytes(Unwrap(master, kRingKeyPurpose, entry.wrapped).value_or(""));
    if (!key.has_value() || key->Fingerprint() != entry.id) return DamagedRing();
    ring.push_back({entry.id, entry.created_unix_ms, *key});
  }
  return ring;
}

std::string FileKey::Line() const {
  return name.empty() ? absl::BytesToHexString(key.Reveal()) + "\n"
                      : absl::StrCat(name, ":", absl::Base64Escape(key.Reveal()), "\n");
}

bool IsKeyName(absl::string_view name) {
  constexpr size_t kNameBytesMax = 128;
  return !name.empty() && name.size() <= kNameBytesMax && !absl::StrContains(name, ':') &&
         absl::c_all_of(name, absl::ascii_isprint) && absl::StripAsciiWhitespace(name) == name;
}

std::optional<FileKey> ParseNamedKey(absl::string_view text) {
  const std::pair<absl::string_view, absl::string_view> fields =
      absl::StrSplit(absl::StripAsciiWhitespace(text), absl::MaxSplits(':', 1));
  std::string bytes;
  if (!IsKeyName(fields.first) || !absl::Base64Unescape(fields.second, &bytes)) return std::nullopt;
  const std::optional<Key> key = Key::FromBytes(bytes);
  if (!key.has_value()) return std::nullopt;
  return FileKey{std::string(fields.first), *key};
}

absl::StatusOr<std::vector<FileKey>> ParseFileKeys(absl::string_view text) {
  if (absl::StartsWith(text, "ballast sealing key, format 2") ||
      absl::StartsWith(text, "ballast sealing key, format 3")) {
    return absl::InvalidArgumentError(
        "it is encrypted with MINIO_KMS_SECRET_KEY or by Vault; use the file from 'ballast "
        "sealing-key export'");
  }
  std::vector<FileKey> keys;
  int number = 0;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    ++number;
    line = absl::StripAsciiWhitespace(line);
    // The last two make a copy of security/sealing.key a valid key file.
    if (line.empty() || line.front() == '#' || absl::StartsWith(line, "ballast sealing key") ||
        absl::StartsWith(line, "crc32c ")) {
      continue;
    }
    const std::optional<FileKey> key =
        IsHex(line, 2 * kKeyBytes) ? FileKey{"", *Key::FromBytes(absl::HexStringToBytes(line))}
                                   : ParseNamedKey(line);
    if (!key.has_value()) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", number, " is not a key of 64 hexadecimal digits, or NAME:BASE64"));
    }
    keys.push_back(*key);
  }
  if (keys.empty()) return absl::InvalidArgumentError("it contains no key");
  return keys;
}

}  // namespace ballast::s3::crypto
