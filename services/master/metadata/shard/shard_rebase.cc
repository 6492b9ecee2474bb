// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/shard/shard_rebase.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/routing/shard_router.h"
#include "common/types/cluster/downtime.h"
#include "common/types/cluster/restore_record.h"
#include "common/types/ids.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "services/master/metadata/shard/image_records.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {
namespace {

// Successive restores know nothing of each other, so they take their counters from the clock, at a
// rate that no shard sustains. Changing either constant could make them reuse chunk handles.
constexpr absl::Time kCounterEpoch = absl::FromUnixSeconds(1'735'689'600);  // 2025-01-01
constexpr uint64_t kCountsPerMs = 64;

constexpr uint64_t kSkip = Shard::kSkippedHandles;
constexpr uint64_t kCounterMax = kViewBit - 256 * kSkip;

uint64_t AdvanceCounter(uint64_t known, absl::Time now) {
  const auto ms = static_cast<uint64_t>(
      std::clamp<int64_t>(absl::ToInt64Milliseconds(now - kCounterEpoch), 0, kCounterMax));
  return ms * kCountsPerMs > known ? ms * kCountsPerMs : known + kSkip;
}

// Exempts from quarantine what was collectable before, except for `kept` (first -> end).
void SetExemptions(mlog::ShardHeader& header, const std::map<uint64_t, uint64_t>& kept) {
  Runs collectable;
  for (const mlog::Run& run : header.quarantine_exempt()) {
    collectable.push_back({run.first_sequence(), run.count()});
  }
  collectable.push_back(
      {header.quarantined_below() + 1, header.allocated_mark() - header.quarantined_below()});
  header.clear_quarantine_exempt();
  const auto exempt = [&header](uint64_t first, uint64_t end) {
    if (first >= end || header.quarantine_exempt_size() == Shard::kExemptRunsMax) return;
    *header.add_quarantine_exempt() = ToLogged(Run{first, end - first});
  };
  auto gap = kept.begin();
  uint64_t next = 0;
  for (const Run& run : collectable) {
    next = std::max(next, run.first);
    for (; gap != kept.end() && gap->first < run.end(); ++gap) {
      exempt(next, gap->first);
      next = std::max(next, gap->second);
    }
    exempt(next, run.end());
  }
}

absl::Status AdvanceCounters(mlog::ShardHeader& header, const ShardHistory& history) {
  const absl::Time now = history.now;
  header.set_allocated_mark(
      AdvanceCounter(std::max(header.allocated_mark(), history.highest_sequence), now));
  header.set_quarantined_below(header.allocated_mark());
  header.set_last_draft(AdvanceCounter(header.last_draft(), now));
  header.set_last_session(AdvanceCounter(header.last_session(), now));
  header.set_last_generation(AdvanceCounter(header.last_generation(), now));
  header.set_fence_base(AdvanceCounter(std::max(header.fence_base(), history.highest_fence), now));
  if (std::max({header.allocated_mark(), header.last_draft(), header.last_session()}) >
      kCounterMax) {
    return absl::OutOfRangeError(absl::StrCat(
        "shard ", header.shard(), " would have no chunk handles left; check the system clock"));
  }
  return absl::OkStatus();
}

mlog::Doomed AsDeleted(const mlog::Object& object) {
  mlog::Doomed doomed;
  doomed.set_key(object.key());
  doomed.set_generation(object.generation());
  doomed.set_size_bytes(object.size_bytes());
  *doomed.mutable_chunks() = object.chunks();
  return doomed;
}

mlog::ImageRecord AsMarker(const mlog::Object& object) {
  mlog::ImageRecord record;
  mlog::Object& marker = *record.mutable_version();
  marker.set_key(object.key());
  marker.set_generation(object.generation());
  marker.set_modified_unix_ms(object.modified_unix_ms());
  marker.set_has_version_id(object.has_version_id());
  marker.set_is_inline(true);
  marker.set_is_delete_marker(true);
  if (object.notes().empty()) return record;
  mlog::EntryNotes notes;
  notes.set_never_sent(true);  // a copy elsewhere may be the only one left
  marker.set_notes(notes.SerializeAsString());
  return record;
}

void MarkIfLifecycleClock(mlog::ImageRecord& record) {
  if (record.object().key() != kLifecycleClockKey || !record.object().is_inline()) return;
  mlog::Object& object = *record.mutable_object();
  object.set_inline_data(MarkedAsOldCopy(object.inline_data()));
  object.set_size_bytes(object.inline_data().size());
  object.set_crc32c(ComputeCrc32c(object.inline_data()).value);
}

v1::master_log::ImageRecord NewRestoreRecord(uint64_t generation, absl::Time now) {
  v1::master_log::ImageRecord record;
  auto& object = *record.mutable_object();
  object.set_key(std::string(kRestoreRecordKey));
  object.set_generation(generation);
  object.set_modified_unix_ms(static_cast<uint64_t>(absl::ToUnixMillis(now)));
  object.set_is_inline(true);
  object.set_inline_data(RestoreRecordText(now, /*unconfirmed=*/true));
  object.set_size_bytes(object.inline_data().size());
  object.set_crc32c(ComputeCrc32c(object.inline_data()).value);
  return record;
}

}  // namespace

std::string VersionLabel(absl::string_view key, uint64_t version_id) {
  return absl::StrCat(key, " (version ", VersionIdText(version_id), ")");
}

absl::StatusOr<std::string> RebaseShard(absl::string_view image, const ShardHistory& history,
                                        const std::function<bool(const std::string& key)>& drop) {
  ImageReader reader(image);
  mlog::ImageRecord head;
  RETURN_IF_ERROR(reader.Next(head).status());
  mlog::ShardHeader& header = *head.mutable_shard_header();

  ImageWriter body;
  ImageWriter retained;
  ImageWriter rules;
  std::map<uint64_t, uint64_t> kept;
  const auto keep = [&kept](const auto& runs) {
    for (const mlog::Run& run : runs)
      kept[run.first_sequence()] = run.first_sequence() + run.count();
  };
  keep(header.reserved());  // the conversions may have finished since
  header.clear_reserved();
  // The time since this state was not downtime: locks may have been extended, and uploads completed.
  for (mlog::ClockPeriod& period : *header.mutable_clock_periods()) period.set_trusted(false);
  std::map<uint64_t, mlog::Doomed> deleted;  // by generation, their order when all are due together
  std::map<std::string, mlog::ImageRecord> markers;  // by the key of a dropped object
  mlog::ImageRecord record;
  while (true) {
    ASSIGN_OR_RETURN(const bool more, reader.Next(record));
    if (!more) break;
    MarkIfLifecycleClock(record);
    if (record.has_draft() && !record.draft().finished() &&
        record.draft().upload_id() != record.draft().draft_id()) {
      keep(record.draft().allocated());
      if (record.draft().spare()) continue;
      record.mutable_draft()->set_expiry_ms(0);
    }
    const mlog::Object& version = record.version();
    if (const auto marker = markers.extract(version.key())) body.Append(marker.mapped());
    if (version.chunks_size() > 0 &&
        drop(VersionLabel(version.key(), version.has_version_id() ? version.generation() : 0))) {
      keep(version.chunks());
      deleted[version.generation()] = AsDeleted(version);
    } else if (record.doomed().undo() == mlog::Doomed::UNDO_RETAINED) {
      retained.Append(record);
    } else if (record.has_doomed()) {
      deleted[record.doomed().generation()] = record.doomed();
    } else if (record.object().chunks_size() > 0 && drop(record.object().key())) {
      keep(record.object().chunks());  // they may be intact on an absent disk
      deleted[record.object().generation()] = AsDeleted(record.object());
      markers[record.object().key()] = AsMarker(record.object());
    } else if (record.has_bucket_rules() || record.has_event() || record.has_undo_state() ||
               record.has_target_state() || record.has_event_queue()) {
      rules.Append(record);
    } else if (!record.has_trim() && !record.has_session()) {
      body.Append(record);
    }
  }
  for (auto& [generation, doomed] : deleted) {
    doomed.set_due_ms(header.group_time_ms());
    if (doomed.undo() != mlog::Doomed::UNDO_UNSPECIFIED) doomed.set_undo(mlog::Doomed::UNDO_ENDED);
    *record.mutable_doomed() = std::move(doomed);
    body.Append(record);
  }

  SetExemptions(header, kept);
  RETURN_IF_ERROR(AdvanceCounters(header, history));
  ImageWriter writer;
  writer.Append(head);
  writer.Append(body);
  writer.Append(retained);
  writer.Append(rules);
  return writer.Finish();
}

absl::StatusOr<std::string> RebaseRecoveredImage(std::string image, absl::Time now) {
  mlog::ImageRecord head;
  RETURN_IF_ERROR(ImageReader(image).Next(head).status());
  const mlog::ShardState state = head.shard_header().state();
  if (state != mlog::SHARD_STATE_OWNED && state != mlog::SHARD_STATE_LEAVING) return image;
  return RebaseShard(image, {.now = now}, IsReplacedByRestore);
}

absl::StatusOr<std::string> EndSessionsInImage(std::string image, uint32_t shard_count,
                                               absl::Time now) {
  ImageReader reader(image);
  v1::master_log::ImageRecord record;
  RETURN_IF_ERROR(reader.Next(record).status());
  const auto state = record.shard_header().state();
  if (state != v1::master_log::SHARD_STATE_OWNED && state != v1::master_log::SHARD_STATE_LEAVING) {
    return image;
  }
  std::optional<v1::master_log::ImageRecord> added;
  if (ShardOfKey(kRestoreRecordKey, shard_count).value() == record.shard_header().shard()) {
    // The rebase has skipped this generation.
    added = NewRestoreRecord(record.shard_header().last_generation(), now);
  } else if (!absl::StrContains(image, kConsoleLoginKeyPrefix) &&
             !absl::StrContains(image, kLdapSessionKeyPrefix)) {
    return image;
  }
  ImageWriter writer;
  writer.Append(record);
  while (true) {
    ASSIGN_OR_RETURN(const bool more, reader.Next(record));
    const absl::string_view key = record.object().key();
    // Objects follow the header, in the order of their keys.
    if (added.has_value() && (!more || !record.has_object() || key >= kRestoreRecordKey)) {
      writer.Append(*added);
      added.reset();
    }
    if (!more) return writer.Finish();
    if (!IsReplacedByRestore(key)) writer.Append(record);
  }
}

bool IsReplacedByRestore(absl::string_view key) {
  if (!absl::ConsumePrefix(&key, kAccessKeysPrefix)) return key == kRestoreRecordKey;
  return absl::StartsWith(key, kConsoleLoginKeyPrefix) ||
         absl::StartsWith(key, kLdapSessionKeyPrefix);
}

}  // namespace ballast::master
