// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/core/check_state.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/printable.h"
#include "common/types/key.h"

namespace ballast::replication {
namespace {

constexpr size_t kKnownDetailBytesMax = 400;
constexpr size_t kCursorBytesMax = 1024;

// The next listing finds a missing key again, but the next sample would not find damaged data.
int RankOf(const KnownDifference& known) {
  if (known.repaired) return 0;
  return known.damage.size == 0 ? 1 : 2;
}

}  // namespace

void CheckState::Bind(uint64_t target_id) {
  if (std::exchange(target, target_id) == target_id) return;
  running = suspected = false;
  differences.clear();
  last.unnamed_keys = current.unnamed_keys = 0;
  bucket_created.clear();
}

void CheckState::Suspect() {
  if (!std::exchange(suspected, true)) running = false;
}

void CheckState::Resume(uint64_t target_id, uint64_t now_unix_ms) {
  worked_unix_ms = now_unix_ms;
  Bind(target_id);
  if (std::exchange(running, true)) return;
  ++pass;
  cursor.clear();
  current = {};
  started_unix_ms = now_unix_ms;
}

void CheckState::DeferUnreadable(CheckedKey& key) const {
  if (!key.unreadable || key.difference.has_gap || differences.contains(key.name)) return;
  key.difference = {};
  key.unread = true;
}

void CheckState::Add(const CheckedKey& key) {
  if (key.name.size() <= kCursorBytesMax && IsValidUtf8(key.name)) {
    cursor = std::max(cursor, key.name);
  }
  if (!key.in_source) return;
  if (!key.pending) ++current.keys;
  current.read_bytes += key.read_bytes;
  if (key.unread) ++current.unread_keys;
  if (key.repaired()) ++current.repaired_keys;
  if (key.difference.kind == KeyDifference::Kind::kExpired) ++current.expired_keys;
  if (!Remember(key)) ++current.unnamed_keys;
}

bool CheckState::Remember(const CheckedKey& key) {
  const bool differs = key.difference.is_loss();
  if (const auto known = differences.find(key.name); known != differences.end()) {
    known->second.pass = pass;
    if (key.pending || (!differs && key.unread && known->second.damage.size != 0)) return true;
    differences.erase(known);
  }
  const bool is_settled = !differs || key.repaired();
  if (is_settled && key.damage.size == 0) return true;
  differences[key.name] = {PrintableText(key.difference.detail.substr(0, kKnownDetailBytesMax)),
                           key.damage, is_settled, pass};
  if (differences.size() <= kDifferencesMax) return true;
  const auto least = std::min_element(
      differences.rbegin(), differences.rend(),
      [](const auto& a, const auto& b) { return RankOf(a.second) < RankOf(b.second); });
  // A key that this pass has yet to reach is counted then.
  const bool is_counted = !least->second.repaired && least->second.pass == pass;
  differences.erase(std::string(least->first));
  return !is_counted;
}

void CheckState::Finish(uint64_t now_unix_ms) {
  std::erase_if(differences, [this](const auto& one) { return one.second.pass != pass; });
  running = suspected = false;
  cursor.clear();
  last = std::exchange(current, {});
  finished_unix_ms = now_unix_ms;
}

std::vector<DataRange> CheckState::KnownDamage(absl::string_view key,
                                               const std::vector<DataRange>& versions) const {
  const auto known = differences.find(std::string(key));
  if (known == differences.end()) return {};
  const DataRange& damage = known->second.damage;
  const auto has_it = [&](const DataRange& version) {
    return version.generation == damage.generation && damage.offset + damage.size <= version.size;
  };
  if (damage.size == 0 || absl::c_none_of(versions, has_it)) return {};
  return {damage};
}

uint64_t CheckState::DifferingKeys() const {
  return std::max(current.unnamed_keys, last.unnamed_keys) +
         absl::c_count_if(differences, [](const auto& one) { return !one.second.repaired; });
}

}  // namespace ballast::replication
