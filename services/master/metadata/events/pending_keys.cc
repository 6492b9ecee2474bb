// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/events/pending_keys.h"

#include <limits>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/types/objects/key.h"

namespace ballast::master {
namespace {

constexpr size_t kNumberBytes = 8;

std::string PrefixOfFamily(PendingKeys::Family family) { return {'/', static_cast<char>(family)}; }

template <typename Message>
bool Parses(absl::string_view value) {
  return Message().ParseFromArray(value.data(), static_cast<int>(value.size()));
}

}  // namespace

std::string PendingKeys::Prefix() const {
  return absl::StrCat(PrefixOfFamily(family_), OrderedBytes(state_.target()));
}

std::string PendingKeys::RecordPosition(absl::string_view key) const {
  return absl::StrCat(Prefix(), "k", key);
}

std::string PendingKeys::QueuePrefix(Queue queue) const {
  return Prefix() + static_cast<char>(queue);
}

std::string PendingKeys::RemovalPrefix(absl::string_view key) const {
  return absl::StrCat(Prefix(), "x", key) + '\0';
}

std::optional<mlog::PendingRecord> PendingKeys::Find(absl::string_view key) const {
  if (state_.keys() == 0) return std::nullopt;
  const std::string position = RecordPosition(key);
  if (HoldsAllKeys() && !table_.Holds(position)) return std::nullopt;
  return table_.Find<mlog::PendingRecord>(position);
}

uint64_t PendingKeys::CountOf(Queue queue) const {
  return queue == Queue::kFresh ? state_.keys() - state_.failing_keys() : state_.failing_keys();
}

uint64_t PendingKeys::FirstOf(Queue queue) const {
  if (queue == Queue::kFresh) return state_.oldest_unix_ms();
  return queue == Queue::kFailing ? state_.oldest_failing_unix_ms() : state_.next_retry_unix_ms();
}

// Starting at the first time, and ending at the count, avoids the tombstones of delivered keys.
void PendingKeys::ForEach(Queue queue, absl::FunctionRef<bool(uint64_t, absl::string_view)> visit,
                          absl::string_view after) const {
  uint64_t left = CountOf(queue);
  if (left == 0) return;
  const std::string prefix = QueuePrefix(queue);
  table_.ScanCounted(
      prefix, left, prefix + std::max(OrderedBytes(FirstOf(queue)), std::string(after)),
      [&](absl::string_view position, absl::string_view /*value*/) {
        position.remove_prefix(prefix.size());
        return visit(ReadOrdered(position), position.substr(kNumberBytes)) && --left > 0;
      });
}

void PendingKeys::ForEachRemoval(
    absl::string_view key,
    absl::FunctionRef<bool(Generation, const mlog::RemovalRecord&)> visit) const {
  const std::string prefix = RemovalPrefix(key);
  table_.Scan(prefix, "", [&](absl::string_view position, absl::string_view value) {
    return visit(Generation(ReadOrdered(position.substr(prefix.size()))),
                 AuxiliaryTable::Parse<mlog::RemovalRecord>(value));
  });
}

bool PendingKeys::IsValidRecord(absl::string_view position, absl::string_view value,
                                Family family) {
  if (!absl::ConsumePrefix(&position, PrefixOfFamily(family)) ||
      position.size() <= kNumberBytes + 1) {
    return false;
  }
  const char kind = position[kNumberBytes];
  position.remove_prefix(kNumberBytes + 1);
  if (kind == 'k') return ValidateKey(position).ok() && Parses<mlog::PendingRecord>(value);
  if (position.size() <= kNumberBytes) return false;
  if (kind == 'x') {
    const size_t key_bytes = position.size() - kNumberBytes - 1;
    return position[key_bytes] == '\0' && ValidateKey(position.substr(0, key_bytes)).ok() &&
           Parses<mlog::RemovalRecord>(value);
  }
  return std::count(kQueues.begin(), kQueues.end(), static_cast<Queue>(kind)) == 1 &&
         ValidateKey(position.substr(kNumberBytes)).ok() && value.empty();
}

PendingKeysWriter::~PendingKeysWriter() {
  if (!dequeued_) return;
  for (const Queue queue : kQueues) {
    uint64_t first_unix_ms = 0;
    ForEach(queue, [&first_unix_ms](uint64_t unix_ms, absl::string_view /*key*/) {
      first_unix_ms = unix_ms;
      return false;
    });
    SetFirst(queue, first_unix_ms);
  }
}

void PendingKeysWriter::SetFirst(Queue queue, uint64_t unix_ms) {
  if (queue == Queue::kFresh) return state_.set_oldest_unix_ms(unix_ms);
  if (queue == Queue::kFailing) return state_.set_oldest_failing_unix_ms(unix_ms);
  state_.set_next_retry_unix_ms(unix_ms);
}

std::optional<uint64_t> PendingKeysWriter::TimeIn(
    Queue queue, const std::optional<mlog::PendingRecord>& record) {
  if (!record.has_value() || (record->failures() == 0) != (queue == Queue::kFresh)) {
    return std::nullopt;
  }
  return queue == Queue::kRetries ? record->retry_unix_ms() : record->since_unix_ms();
}

void PendingKeysWriter::Count(const mlog::PendingRecord& record, int change) {
  state_.set_keys(state_.keys() + change);
  state_.set_bytes(state_.bytes() + record.bytes() * change);
  if (record.failures() > 0) state_.set_failing_keys(state_.failing_keys() + change);
  if (record.first_copy_sequence() != 0)
    state_.set_first_copy_keys(state_.first_copy_keys() + change);
}

void PendingKeysWriter::Replace(absl::string_view key,
                                const std::optional<mlog::PendingRecord>& before,
                                const std::optional<mlog::PendingRecord>& after) {
  for (const Queue queue : kQueues) {
    const std::optional<uint64_t> from = TimeIn(queue, before);
    const std::optional<uint64_t> to = TimeIn(queue, after);
    if (from == to) continue;
    const std::string prefix = QueuePrefix(queue);
    if (from.has_value()) dequeued_ |= table_.Erase(absl::StrCat(prefix, OrderedBytes(*from), key));
    if (!to.has_value()) continue;
    table_.Insert(absl::StrCat(prefix, OrderedBytes(*to), key), "");
    if (CountOf(queue) == 0 || *to < FirstOf(queue)) SetFirst(queue, *to);
  }
  if (before.has_value()) Count(*before, -1);
  if (!after.has_value()) {
    table_.Erase(RecordPosition(key));
    return;
  }
  Count(*after, 1);
  if (before.has_value()) return table_.Put(RecordPosition(key), after->SerializeAsString());
  table_.Insert(RecordPosition(key), after->SerializeAsString());
}

void PendingKeysWriter::Mark(absl::string_view key, uint64_t unix_ms,
                             absl::FunctionRef<void(mlog::PendingRecord&)> change) {
  const std::optional<mlog::PendingRecord> before = Find(key);
  std::optional<mlog::PendingRecord> after = before;
  if (!after.has_value()) {
    after.emplace();
    after->set_since_unix_ms(std::max<uint64_t>(unix_ms, 1));
    after->set_lowest_generation(std::numeric_limits<int64_t>::max());
  }
  // The scan may not have reached the key, and its older entries must be sent first.
  if (state_.scan() != mlog::TargetState::SCAN_UNSPECIFIED) after->set_lowest_generation(0);
  state_.set_last_sequence(state_.last_sequence() + 1);
  after->set_sequence(state_.last_sequence());
  after->set_changed_unix_ms(unix_ms);
  change(*after);
  Replace(key, before, after);
}

void PendingKeysWriter::PutRemoval(absl::string_view key, Generation generation,
                                   const mlog::RemovalRecord& removal) {
  table_.Put(RemovalPrefix(key) + OrderedBytes(generation.value()), removal.SerializeAsString());
}

std::optional<mlog::RemovalRecord> PendingKeysWriter::FindRemoval(absl::string_view key,
                                                                  Generation generation) const {
  return table_.Find<mlog::RemovalRecord>(RemovalPrefix(key) + OrderedBytes(generation.value()));
}

bool PendingKeysWriter::EraseRemoval(absl::string_view key, Generation generation) {
  return table_.Erase(RemovalPrefix(key) + OrderedBytes(generation.value()));
}

void PendingKeysWriter::Reconcile(uint64_t unix_ms) {
  for (const Queue queue : kQueues) table_.EraseAll(QueuePrefix(queue));
  dequeued_ = true;
  state_.clear_keys();
  state_.clear_bytes();
  state_.clear_failing_keys();
  state_.clear_first_copy_keys();
  table_.Rewrite(RecordPosition(""), [this](absl::string_view position, absl::string_view value) {
    auto record = AuxiliaryTable::Parse<mlog::PendingRecord>(value);
    record.clear_removals();
    table_.Erase(position);
    Replace(position.substr(kKindPrefixBytes), std::nullopt, record);
  });
  table_.Rewrite(Prefix() + "x", [&](absl::string_view position, absl::string_view) {
    const absl::string_view key = KeyOfVersionPosition(position.substr(kKindPrefixBytes));
    Mark(key, unix_ms,
         [](mlog::PendingRecord& record) { record.set_removals(record.removals() + 1); });
  });
}

bool PendingKeysWriter::EraseSome(size_t count) {
  std::vector<std::string> positions;
  table_.Scan(Prefix(), state_.scanned(), [&](absl::string_view position, absl::string_view) {
    positions.emplace_back(position);
    return positions.size() < count;
  });
  for (const std::string& position : positions) table_.Erase(position);
  if (!positions.empty()) state_.set_scanned(positions.back());
  return positions.size() < count;
}

}  // namespace ballast::master
