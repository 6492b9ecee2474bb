// SPDX-License-Identifier: Apache-2.0
#include "replication/recovery/format.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "catalog/config/destinations.h"
#include "catalog/records/envelope.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"
#include "replication/recovery/remote_files.h"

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

constexpr size_t kJournalPageBytes = MiB(4);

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

JournalControl::JournalControl(client::Client& client, std::string destination)
    : records_(client, {.prefix = ".ballast/s3/recovery/journal/",
                        .noun = "recovery journal",
                        .count_max = s3::Destinations::kCountMax,
                        .replace_hint = "try again",
                        .repair_hint = "it will be replaced"}),
      destination_(std::move(destination)) {}

absl::StatusOr<JournalControl::State> JournalControl::Read() {
  absl::StatusOr<s3::SealedRecord> record = records_.Read(destination_, /*with_secrets=*/true);
  if (absl::IsNotFound(record.status()) || absl::IsDataLoss(record.status())) return State();
  RETURN_IF_ERROR(record.status());
  State state{.bucket = record->fields["bucket"],
              .page_key = record->secrets,
              .generation = record->generation};
  const bool is_valid = absl::SimpleAtoi(record->fields["round"], &state.round) &&
                        state.page_key.size() == security::kSealingKeyBytes;
  return is_valid ? state : State();
}

absl::Status JournalControl::Write(const State& state) {
  const s3::SealedRecord record{{{"bucket", state.bucket}, {"round", absl::StrCat(state.round)}},
                                state.page_key};
  return records_.Store(destination_, record,
                        state.generation == 0 ? std::nullopt : std::optional(state.generation));
}

void Journal::Add(const v1::PendingKey& key) {
  v1::PendingKey change;
  change.set_key(key.key());
  *change.mutable_entries() = key.entries();
  *change.mutable_removals() = key.removals();
  change.set_deleted_unix_ms(key.deleted_unix_ms());
  const absl::MutexLock lock(&mu_);
  waiting_[key.key()] = std::move(change);
}

absl::Status Journal::Flush(const std::string& key, absl::FunctionRef<absl::Status()> may_write) {
  Keys keys;
  {
    const absl::MutexLock lock(&mu_);
    while (writing_ != nullptr && (writing_->contains(key) || waiting_.contains(key))) {
      written_.Wait(&mu_);
      RETURN_IF_ERROR(last_write_);
    }
    if (!waiting_.contains(key)) return absl::OkStatus();
    keys.swap(waiting_);
    writing_ = &keys;
  }
  absl::Status status = Write(keys, may_write);
  const absl::MutexLock lock(&mu_);
  if (!status.ok()) waiting_.merge(keys);  // keeps those that were fetched again
  writing_ = nullptr;
  last_write_ = status;
  written_.SignalAll();
  return status;
}

// The round is read after the keys were fetched, so the inventory of a later round has their changes.
absl::Status Journal::Write(const Keys& keys, absl::FunctionRef<absl::Status()> may_write) {
  ASSIGN_OR_RETURN(JournalControl::State state, control_.Read());
  if (state.bucket.empty()) return absl::OkStatus();
  const RemoteFiles files(store_, state.bucket,
                          RemoteFiles::SourceName(client_.cluster().cluster_id()));
  absl::Status status;
  for (auto next = keys.begin(); next != keys.end() && status.ok();) {
    Page page;
    for (size_t bytes = 0; next != keys.end() && bytes < kJournalPageBytes; ++next) {
      *page.add_changes() = next->second;
      bytes += next->second.ByteSizeLong();
    }
    RETURN_IF_ERROR(may_write());
    last_unix_us_ =
        std::max<uint64_t>(last_unix_us_ + 1, absl::ToUnixMicros(RealClock().WallNow()));
    status = files.Write(state.page_key, JournalName(target_, state.round, last_unix_us_), page);
  }
  if (status.ok() || absl::IsUnavailable(status) || absl::IsCancelled(status)) return status;
  LogWarning("replication.journal_refused",
             {{"bucket", state.bucket}, {"error", status.message()}});
  state.bucket.clear();
  return control_.Write(state);
}

}  // namespace ballast::recovery
