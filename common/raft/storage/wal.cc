// SPDX-License-Identifier: Apache-2.0
#include "common/raft/storage/wal.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"

namespace ballast {
namespace {

constexpr absl::string_view kPrefix = "wal-";
constexpr absl::string_view kSuffix = ".log";
constexpr absl::string_view kTemporarySuffix = ".log.tmp";
// On a full disk segments are so many times smaller.
constexpr uint64_t kSmallSegments = 64;
// The first segment after a start. Later ones grow to the full size, so that a start, which reads
// the last segment to its end, has little to read after a quiet run.
constexpr uint64_t kFirstSegmentBytes = MiB(2);
// Each is longer by one such part, which bounds the unused space beside a short log.
constexpr uint64_t kSegmentGrowthParts = 4;

std::string SegmentName(uint64_t number) { return absl::StrFormat("wal-%016x.log", number); }

// 0 if the name is not that of a segment.
uint64_t NumberOf(const std::string& name) {
  uint64_t number = 0;
  if (name.size() != SegmentName(1).size() || !absl::StartsWith(name, kPrefix) ||
      !absl::EndsWith(name, kSuffix) ||
      !absl::SimpleHexAtoi(name.substr(kPrefix.size(), 16), &number) ||
      SegmentName(number) != name) {
    return 0;
  }
  return number;
}

// Writes a whole segment under a temporary name and makes it durable under its own, so that a
// segment that can be seen has a whole header and base record.
absl::StatusOr<std::unique_ptr<File>> MakeSegment(FileSystem& fs, const std::string& folder,
                                                  uint64_t number, uint64_t segment_bytes,
                                                  absl::string_view content) {
  const std::string path = JoinPath(folder, SegmentName(number));
  const std::string temporary = path + ".tmp";
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, fs.Open(temporary, OpenMode::kCreate));
  const auto fill = [&]() -> absl::Status {
    RETURN_IF_ERROR(file->Truncate(0));
    RETURN_IF_ERROR(file->Allocate(std::max<uint64_t>(segment_bytes, content.size())));
    RETURN_IF_ERROR(file->WriteAt(0, content));
    return file->Sync();
  };
  if (const absl::Status filled = fill(); !filled.ok()) {
    fs.Remove(temporary).IgnoreError();  // else it would go on taking room
    return filled;
  }
  RETURN_IF_ERROR(fs.Rename(temporary, path));
  RETURN_IF_ERROR(fs.SyncDir(folder));
  return file;
}

void AddToState(const WalRecord& record, WalBase* state) {
  if (const auto* hard = std::get_if<WalHard>(&record)) {
    state->term = hard->term;
    state->vote = hard->vote;
  } else if (const auto* entries = std::get_if<WalEntries>(&record)) {
    state->last = entries->first + entries->entries.size() - 1;
  } else if (const auto* reset = std::get_if<WalReset>(&record)) {
    state->trim_index = state->last = reset->index;
    state->trim_term = reset->term;
  } else if (const auto* trim = std::get_if<WalTrim>(&record)) {
    if (trim->index > state->trim_index) {
      state->trim_index = trim->index;
      state->trim_term = trim->term;
    }
  }
}

}  // namespace

std::string Wal::SegmentPath(uint64_t number) const {
  return JoinPath(folder_, SegmentName(number));
}

absl::Status Wal::Create(FileSystem& fs, const std::string& folder, const Options& options,
                         const std::vector<WalRecord>& records) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(folder));
  for (const std::string& name : names) {
    if (NumberOf(name) != 0) {
      return absl::AlreadyExistsError(absl::StrCat(folder, " already holds a log"));
    }
  }
  const WalHeader header{.cluster_id = options.cluster_id,
                         .group = options.group,
                         .segment = 1,
                         .first_lsn = 1,
                         .salt = options.salt};
  std::string content = EncodeWalHeader(header);
  WalPosition position{.lsn = 1, .batch = 1};
  AppendWalRecord(header, position, WalBase{}, &content);
  for (const WalRecord& record : records) {
    ++position.lsn;
    AppendWalRecord(header, position, record, &content);
  }
  return MakeSegment(fs, folder, 1, content.size(), content).status();
}

absl::StatusOr<std::unique_ptr<Wal>> Wal::Open(FileSystem& fs, const std::string& folder,
                                               const Options& options, WalReplay* replay) {
  auto wal = std::unique_ptr<Wal>(new Wal(fs, folder, options));
  RETURN_IF_ERROR(wal->Recover(replay));
  wal->state_ = WalBase{.term = replay->term(),
                        .vote = replay->vote(),
                        .trim_index = replay->log().base_index(),
                        .trim_term = replay->log().base_term(),
                        .last = replay->log().last_index()};
  // Without room for it the first Write tries again: by then the log's owner may have made some.
  const absl::Status started = wal->StartSegment(0);
  if (!started.ok() && !absl::IsResourceExhausted(started)) {
    return started;
  }
  return wal;
}

absl::Status Wal::Read(FileSystem& fs, const std::string& folder, const Options& options,
                       WalReplay* replay) {
  return Wal(fs, folder, options).ReadSegments(replay).status();
}

absl::StatusOr<std::vector<std::string>> Wal::ReadSegments(WalReplay* replay) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(folder_));
  std::vector<uint64_t> numbers;
  std::vector<std::string> unneeded;  // removed once all else is known to be whole
  for (const std::string& name : names) {
    if (const uint64_t number = NumberOf(name); number != 0) {
      numbers.push_back(number);
    } else if (absl::StartsWith(name, kPrefix) && absl::EndsWith(name, kTemporarySuffix)) {
      unneeded.push_back(name);
    }
  }
  std::sort(numbers.begin(), numbers.end());
  if (numbers.empty()) {
    return absl::NotFoundError(absl::StrCat(folder_, " holds no log"));
  }
  // Removals need not become durable in order: segments before a gap were removed.
  for (const uint64_t number : numbers) {
    if (!segments_.empty() && number != segments_.back().number + 1) {
      for (const Segment& removed : segments_) {
        unneeded.push_back(SegmentName(removed.number));
      }
      segments_.clear();
    }
    segments_.push_back(Segment{.number = number});
  }
  for (size_t i = 0; i < segments_.size(); ++i) {
    RETURN_IF_ERROR(ReadSegment(segments_[i], i + 1 == segments_.size(), replay));
    segments_[i].index_max = replay->log().last_index();
  }
  RETURN_IF_ERROR(replay->Finish());
  return unneeded;
}

absl::Status Wal::Recover(WalReplay* replay) {
  ASSIGN_OR_RETURN(const std::vector<std::string> unneeded, ReadSegments(replay));
  // Whole: now the disk may be changed. Everything read counts as durable from here on, also what
  // a killed process wrote and never synced.
  ASSIGN_OR_RETURN(file_, fs_.Open(SegmentPath(segments_.back().number), OpenMode::kReadWrite));
  RETURN_IF_ERROR(file_->Truncate(offset_));
  // If its sync failed, the last batch may be in the cache only, where another sync would skip it.
  const std::string batch = std::exchange(last_batch_, {});
  const absl::Status rewritten = file_->WriteAt(offset_ - batch.size(), batch);
  if (!absl::IsResourceExhausted(rewritten)) RETURN_IF_ERROR(rewritten);
  RETURN_IF_ERROR(file_->Sync());
  for (const std::string& name : unneeded) {
    const absl::Status removed = fs_.Remove(JoinPath(folder_, name));
    if (!removed.ok()) {  // costs space only
      LogWarning("wal.not_removed", {{"error", removed.ToString()}});
    }
  }
  // The name of the last segment may be unsynced, and the next must not become durable without it.
  RETURN_IF_ERROR(fs_.SyncDir(folder_));
  trimmed_ = true;  // what a power loss brought back goes with the first write
  return absl::OkStatus();
}

absl::Status Wal::ReadSegment(const Segment& segment, bool last, WalReplay* replay) {
  const std::string path = SegmentPath(segment.number);
  const auto damaged = [&path](absl::string_view what) {
    return absl::DataLossError(absl::StrCat(path, ": ", what));
  };
  ASSIGN_OR_RETURN(const std::string content, ReadFile(fs_, path));
  absl::StatusOr<WalHeader> header = DecodeWalHeader(content);
  if (!header.ok()) {
    return damaged(header.status().message());
  }
  if (header->cluster_id != options_.cluster_id || header->group != options_.group) {
    return MakeError(v1::REASON_WRONG_CLUSTER,
                     absl::StrCat(path, " belongs to group ", header->group, " of cluster ",
                                  header->cluster_id));
  }
  if (header->segment != segment.number ||
      (header_.segment != 0 && header->first_lsn > next_lsn_)) {
    return damaged("a segment of this log is missing or renamed");
  }
  if (header_.segment != 0 && header->first_lsn < next_lsn_) {
    return damaged("two segments hold the same records");
  }
  header_ = *header;
  next_lsn_ = header->first_lsn;
  // Where this segment must end, if a later one says so.
  uint64_t end_lsn = 0;
  if (!last) {
    ASSIGN_OR_RETURN(std::unique_ptr<File> next,
                     fs_.Open(SegmentPath(segment.number + 1), OpenMode::kRead));
    std::string bytes(kWalHeaderBytes, '\0');
    ASSIGN_OR_RETURN(const size_t read, next->ReadAt(0, bytes.size(), bytes.data()));
    bytes.resize(read);
    absl::StatusOr<WalHeader> next_header = DecodeWalHeader(bytes);
    if (!next_header.ok()) {
      return absl::DataLossError(
          absl::StrCat(SegmentPath(segment.number + 1), ": ", next_header.status().message()));
    }
    end_lsn = next_header->first_lsn;
  }
  size_t at = kWalHeaderBytes;
  size_t batch_at = at;
  while (next_lsn_ != end_lsn) {
    const absl::string_view rest = absl::string_view(content).substr(std::min(at, content.size()));
    const absl::StatusOr<WalFrame> frame = DecodeWalFrame(header_, rest);
    if (!frame.ok() || frame->position.lsn != next_lsn_) {
      if (!last || next_lsn_ == header_.first_lsn) {
        return damaged(absl::StrCat("record ", next_lsn_, " at byte ", at, " is damaged"));
      }
      if (HasLaterBatch(header_, next_lsn_, rest)) {
        return damaged(absl::StrCat("record ", next_lsn_, " at byte ", at,
                                    " is damaged, but later records are intact"));
      }
      break;  // the end, perhaps torn
    }
    absl::StatusOr<WalRecord> record = DecodeWalRecord(*frame);
    const absl::Status applied = record.ok() ? replay->Apply(*record) : record.status();
    if (!applied.ok()) {
      return damaged(absl::StrCat("record ", next_lsn_, ": ", applied.message()));
    }
    if (frame->position.batch == next_lsn_) batch_at = at;
    at += frame->bytes;
    ++next_lsn_;
  }
  offset_ = at;
  if (last) last_batch_ = content.substr(batch_at, at - batch_at);
  return absl::OkStatus();
}

absl::Status Wal::StartSegment(size_t record_bytes) {
  const uint64_t number = segments_.empty() ? 1 : segments_.back().number + 1;
  const WalHeader header{.cluster_id = options_.cluster_id,
                         .group = options_.group,
                         .segment = number,
                         .first_lsn = next_lsn_,
                         .salt = options_.salt};
  std::string content = EncodeWalHeader(header);
  AppendWalRecord(header, WalPosition{.lsn = next_lsn_, .batch = next_lsn_}, state_, &content);
  const uint64_t least = content.size() + record_bytes;
  const uint64_t small = std::max(options_.segment_bytes / kSmallSegments, least);
  const uint64_t grown =
      std::max(kFirstSegmentBytes, segment_end_ + segment_end_ / kSegmentGrowthParts);
  uint64_t bytes = std::max(std::min(options_.segment_bytes, grown), least);
  absl::StatusOr<std::unique_ptr<File>> file = MakeSegment(fs_, folder_, number, bytes, content);
  while (absl::IsResourceExhausted(file.status()) && bytes > small) {
    bytes = std::max(bytes / 8, small);
    file = MakeSegment(fs_, folder_, number, bytes, content);
  }
  if (absl::IsResourceExhausted(file.status()) && options_.reserve != nullptr) {
    file = options_.reserve->Spend(
        2 * small, [&] { return MakeSegment(fs_, folder_, number, bytes, content); });
  }
  if (absl::IsResourceExhausted(file.status()) && bytes > least) {
    bytes = least;
    file = MakeSegment(fs_, folder_, number, bytes, content);
  }
  if (absl::IsUnavailable(file.status())) {  // out of descriptors: that passes, too
    return absl::ResourceExhaustedError(file.status().message());
  }
  RETURN_IF_ERROR(file.status());
  file_ = *std::move(file);
  header_ = header;
  ++next_lsn_;
  ++syncs_;
  offset_ = content.size();
  segment_end_ = bytes;
  zeroed_end_ = 0;
  segments_.push_back(Segment{.number = number});
  return absl::OkStatus();
}

absl::Status Wal::Write(const std::vector<WalRecord>& records) {
  RETURN_IF_ERROR(failed_);
  const absl::Status written = WriteAll(records);
  if (written.ok()) {
    next_record_ = next_entry_ = 0;
  } else if (!absl::IsResourceExhausted(written)) {
    failed_ = absl::FailedPreconditionError(
        absl::StrCat("the log stopped after a failed write: ", written.message()));
  }
  return written;
}

absl::Status Wal::Probe() {
  RETURN_IF_ERROR(failed_);
  absl::Status status;
  if (buffer_.empty() && offset_ < segment_end_) {
    status = file_->WriteAt(offset_, std::string(1, '\0'));  // that byte is zero already
  }
  if (status.ok() || absl::IsResourceExhausted(status)) {
    status = file_->Sync();
  }
  if (!status.ok()) {
    failed_ = absl::FailedPreconditionError(
        absl::StrCat("the log stopped after a failed write: ", status.message()));
  }
  return status;
}

absl::Status Wal::WriteAll(const std::vector<WalRecord>& records) {
  for (; next_record_ < records.size(); ++next_record_, next_entry_ = 0) {
    const WalRecord& record = records[next_record_];
    const auto* whole = std::get_if<WalEntries>(&record);
    if (whole == nullptr) {
      RETURN_IF_ERROR(Add(record));
      continue;
    }
    const std::vector<LogEntry>& entries = whole->entries;
    CHECK(!entries.empty());
    while (next_entry_ < entries.size()) {
      WalEntries part{.first = whole->first + next_entry_, .entries = {}};
      size_t end = next_entry_;
      size_t bytes = 0;
      do {
        bytes += entries[end].bytes();
        part.entries.push_back(entries[end++]);
      } while (end < entries.size() && bytes + entries[end].bytes() <= kWalBodyBytesTarget);
      RETURN_IF_ERROR(Add(std::move(part)));
      next_entry_ = end;
    }
  }
  RETURN_IF_ERROR(Flush());
  if (std::exchange(trimmed_, false)) {
    DropUnneeded();
  }
  return absl::OkStatus();
}

absl::Status Wal::Add(const WalRecord& record) {
  const size_t begin = buffer_.size();
  if (begin == 0) {
    batch_ = next_lsn_;
  }
  AppendWalRecord(header_, WalPosition{.lsn = next_lsn_, .batch = batch_}, record, &buffer_);
  if (offset_ + buffer_.size() > segment_end_) {
    // It goes to the next segment, behind all before it.
    const size_t record_bytes = buffer_.size() - begin;
    buffer_.resize(begin);
    RETURN_IF_ERROR(Flush());
    RETURN_IF_ERROR(StartSegment(record_bytes));
    batch_ = next_lsn_;
    AppendWalRecord(header_, WalPosition{.lsn = next_lsn_, .batch = batch_}, record, &buffer_);
  }
  ++next_lsn_;
  Note(record);
  return absl::OkStatus();
}

void Wal::Note(const WalRecord& record) {
  AddToState(record, &state_);
  if (std::holds_alternative<WalReset>(record)) {
    for (Segment& segment : segments_) {
      segment.index_max = 0;  // all its entries are dropped
    }
    trimmed_ = true;
  } else if (std::holds_alternative<WalTrim>(record)) {
    trimmed_ = true;
  } else if (std::holds_alternative<WalEntries>(record)) {
    segments_.back().index_max = std::max(segments_.back().index_max, state_.last);
  }
}

// The first write to an allocated block changes the file's extents, which its sync must write too. Short batches
// leave that to one in many. What is behind the last record reads as zeros with or without this.
void Wal::ZeroAhead() {
  const uint64_t end = offset_ + buffer_.size();
  const uint64_t bytes = std::min(options_.segment_bytes / 256, segment_end_ - end);
  if (end > zeroed_end_ && buffer_.size() < bytes / 8) {
    file_->WriteAt(end, std::string(bytes, '\0')).IgnoreError();  // the sync tells of a bad disk
    zeroed_end_ = end + bytes;
  }
}

absl::Status Wal::Flush() {
  if (buffer_.empty()) {
    return absl::OkStatus();
  }
  // Where writing needs room although it was allocated, the same bytes are written there again.
  const auto write = [this] { return file_->WriteAt(offset_, buffer_); };
  RETURN_IF_ERROR(options_.reserve == nullptr
                      ? write()
                      : options_.reserve->Spend(buffer_.size() + KiB(64), write));
  ZeroAhead();
  if (const absl::Status synced = file_->Sync(); !synced.ok()) {
    return absl::IsResourceExhausted(synced) ? absl::DataLossError(synced.message()) : synced;
  }
  ++syncs_;
  offset_ += buffer_.size();
  buffer_.clear();
  return absl::OkStatus();
}

// What stays, or comes back after a power loss, costs space only, and goes with the next ones.
void Wal::DropUnneeded() {
  while (segments_.size() > 1 && segments_.front().index_max <= state_.trim_index) {
    const std::string path = SegmentPath(segments_.front().number);
    const absl::Status renamed = fs_.Rename(path, path + ".tmp");
    if (renamed.ok()) {
      unneeded_.push_back(path + ".tmp");
    } else if (!absl::IsNotFound(renamed)) {
      LogWarning("wal.not_removed", {{"error", renamed.ToString()}});
      drop_failed_ = true;
      break;
    }
    segments_.pop_front();
  }
}

absl::Status WalReplay::Apply(const WalRecord& record) {
  if (!begun_ && !std::holds_alternative<WalBase>(record)) {
    return absl::DataLossError("a segment does not begin with its base record");
  }
  begun_ = true;
  return std::visit([this](const auto& r) { return Add(r); }, record);
}

absl::Status WalReplay::Add(const WalHard& record) {
  if (record.term < term_) {
    return absl::DataLossError(absl::StrCat("term decreases from ", term_, " to ", record.term));
  }
  term_ = record.term;
  vote_ = record.vote;
  return absl::OkStatus();
}

absl::Status WalReplay::Add(const WalEntries& record) {
  const uint64_t last = log_.last_index();
  if (record.first <= trim_index_ || record.first > last + 1) {
    return absl::DataLossError(absl::StrCat("entries from ", record.first,
                                            " are not contiguous with a log of ", trim_index_ + 1,
                                            "..", last));
  }
  if (record.first <= missing_last_) {  // overwrites what is gone anyway
    missing_last_ = record.first - 1;
    log_.Reset(missing_last_, missing_last_ == trim_index_ ? trim_term_ : 0);
  } else if (record.first <= last) {
    log_.TruncateFrom(record.first);
  }
  uint64_t term = log_.TermAt(log_.last_index());
  for (const LogEntry& entry : record.entries) {
    if (entry.term < term) {
      return absl::DataLossError(absl::StrCat("entry terms decrease at ", log_.last_index() + 1));
    }
    term = entry.term;
    log_.Append(entry);
  }
  return absl::OkStatus();
}

absl::Status WalReplay::Add(const WalReset& record) {
  if (record.index == 0 || record.term == 0 || record.index < trim_index_) {
    return absl::DataLossError(absl::StrCat("reset to ", record.index, " behind ", trim_index_));
  }
  trim_index_ = missing_last_ = record.index;
  trim_term_ = record.term;
  log_.Reset(record.index, record.term);
  return absl::OkStatus();
}

absl::Status WalReplay::Add(const WalTrim& record) {
  if (record.index <= trim_index_) {
    return absl::OkStatus();
  }
  if (record.term == 0 || record.index > log_.last_index() ||
      (log_.Has(record.index) && log_.TermAt(record.index) != record.term)) {
    return absl::DataLossError(absl::StrCat(
        "trim to ", record.index, " does not match the log, which ends at ", log_.last_index()));
  }
  trim_index_ = record.index;
  trim_term_ = record.term;
  if (record.index >= missing_last_) {
    if (record.index == log_.base_index()) {
      log_.SetBaseTerm(record.term);
    } else {
      log_.TrimTo(record.index);
    }
    missing_last_ = record.index;
  }
  return absl::OkStatus();
}

absl::Status WalReplay::Add(const WalBase& record) {
  if (record.last < record.trim_index || (record.trim_index > 0) != (record.trim_term > 0)) {
    return absl::DataLossError("invalid base record");
  }
  if (term_ == 0) {  // the first one read
    term_ = record.term;
    vote_ = record.vote;
    trim_index_ = record.trim_index;
    trim_term_ = record.trim_term;
    missing_last_ = record.last;
    log_.Reset(record.last, record.last == record.trim_index ? record.trim_term : 0);
    return absl::OkStatus();
  }
  if (record.term != term_ || record.vote != vote_ || record.trim_index != trim_index_ ||
      record.trim_term != trim_term_ || record.last != log_.last_index()) {
    return absl::DataLossError("a base record contradicts the segments before it");
  }
  return absl::OkStatus();
}

absl::Status WalReplay::Finish() const {
  if (term_ == 0) {
    return absl::DataLossError("the log has no term");
  }
  if (missing_last_ > trim_index_) {
    return absl::DataLossError(absl::StrCat("entries ", trim_index_ + 1, "..", missing_last_,
                                            " are in no segment: segments are missing"));
  }
  if (log_.TermAt(log_.last_index()) > term_) {
    return absl::DataLossError(absl::StrCat("the last entry is of term ",
                                            log_.TermAt(log_.last_index()),
                                            ", the log itself of term ", term_));
  }
  return absl::OkStatus();
}

}  // namespace ballast
