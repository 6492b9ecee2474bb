// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/recovery/format.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "client/records/envelope.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"

namespace ballast::recovery {
namespace {

constexpr char kFileMagic[] = "ballast-recovery ";
constexpr char kGenerationFormat[] = "%E4Y%m%dT%H%M%E3SZ";
constexpr size_t kBlockBytes = MiB(8);
constexpr size_t kKeyIdDigits = 16;
constexpr size_t kSizeDigits = 8;
constexpr size_t kDayDigits = 8;
constexpr int kRecentGenerations = 3;
constexpr int kDailyGenerations = 7;

std::string GenerationAt(absl::Time time) {
  return absl::FormatTime(kGenerationFormat, time, absl::UTCTimeZone());
}

std::optional<absl::Time> TimeOfGeneration(const std::string& text) {
  absl::Time time;
  if (!absl::ParseTime(kGenerationFormat, text, &time, nullptr) || !text.ends_with('Z') ||
      GenerationAt(time) != text) {
    return std::nullopt;
  }
  return time;
}

}  // namespace

std::string TargetPrefix(uint64_t target) { return absl::StrFormat("%s%016x/", kTargets, target); }

std::string RoundPrefix(uint64_t target, uint64_t round) {
  return absl::StrFormat("%s%016d-", TargetPrefix(target), round);
}

std::string InventoryName(uint64_t target, uint64_t round, uint64_t page) {
  return absl::StrFormat("%sinventory-%010d", RoundPrefix(target, round), page);
}

std::string JournalName(uint64_t target, uint64_t round, uint64_t unix_us) {
  return absl::StrFormat("%sjournal-%020d", RoundPrefix(target, round), unix_us);
}

bool IsJournalName(absl::string_view name) { return absl::StrContains(name, "-journal-"); }

std::string NextGeneration(uint64_t unix_ms, const std::string& newest) {
  return GenerationAt(
      std::max(absl::FromUnixMillis(static_cast<int64_t>(unix_ms)),
               TimeOfGeneration(newest).value_or(absl::UnixEpoch()) + absl::Milliseconds(1)));
}

bool IsGeneration(const std::string& text) { return TimeOfGeneration(text).has_value(); }

std::vector<std::string> ExpiredGenerations(const std::set<std::string>& generations) {
  std::vector<std::string> expired;
  int newer = 0;
  int days = 0;
  for (auto one = generations.rbegin(); one != generations.rend(); ++one, ++newer) {
    const auto older = std::next(one);
    const bool begins_day =
        older == generations.rend() || !older->starts_with(one->substr(0, kDayDigits));
    const bool is_daily = begins_day && ++days <= kDailyGenerations;
    if (newer >= kRecentGenerations && !is_daily) expired.push_back(*one);
  }
  return expired;
}

absl::StatusOr<std::string> SealFile(const std::string& key, const std::string& name,
                                     const google::protobuf::MessageLite& content) {
  const std::string plain = content.SerializeAsString();
  std::string blocks;
  for (size_t begin = 0; begin < plain.size(); begin += kBlockBytes) {
    // The envelope keeps a block's first bytes from being taken for one.
    const client::Envelope envelope{client::kRecordLevelBase, plain.substr(begin, kBlockBytes)};
    ASSIGN_OR_RETURN(const std::string block,
                     client::CompressRecord(client::EncodeEnvelope(envelope)));
    absl::StrAppend(&blocks, absl::Dec(block.size(), absl::kZeroPad8), block);
  }
  return absl::StrCat(kFileMagic, "1 ", security::SealingKeyId(key), "\n",
                      security::Seal(key, kFileMagic + name, blocks));
}

absl::Status OpenFile(const std::string& key, const std::string& name, absl::string_view file,
                      google::protobuf::MessageLite& content) {
  const auto damaged = [&name] { return absl::DataLossError(name + " is damaged"); };
  if (!absl::ConsumePrefix(&file, kFileMagic) || file.size() < kKeyIdDigits + 3) return damaged();
  if (!absl::ConsumePrefix(&file, "1 ")) {
    return absl::FailedPreconditionError(name + " needs a newer release of Ballast");
  }
  if (const std::string id = security::SealingKeyId(key); !absl::ConsumePrefix(&file, id + "\n")) {
    return absl::PermissionDeniedError(absl::StrCat(name, " needs the sealing key ",
                                                    PrintableText(file.substr(0, kKeyIdDigits)),
                                                    ", not ", id));
  }
  const absl::StatusOr<std::string> blocks = security::Unseal(key, kFileMagic + name, file);
  if (!blocks.ok()) return damaged();
  std::string plain;
  for (absl::string_view rest = *blocks; !rest.empty();) {
    size_t size = 0;
    if (!absl::SimpleAtoi(rest.substr(0, kSizeDigits), &size) || kSizeDigits + size > rest.size()) {
      return damaged();
    }
    ASSIGN_OR_RETURN(const client::Envelope block,
                     client::DecodeEnvelope(rest.substr(kSizeDigits, size)));
    plain += block.body;
    rest.remove_prefix(kSizeDigits + size);
  }
  return content.ParseFromString(plain) ? absl::OkStatus() : damaged();
}

}  // namespace ballast::recovery
