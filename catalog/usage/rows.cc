// SPDX-License-Identifier: Apache-2.0
#include "catalog/usage/rows.h"

#include <algorithm>
#include <functional>
#include <numeric>

#include "catalog/records/envelope.h"
#include "common/base/status_macros.h"
#include "common/types/objects/inline_records.h"

namespace ballast::usage {
namespace {

// A batch would count twice only if this many other processes wrote between two attempts.
constexpr int kWritersMax = 2000;

// A request weighs as much as a small object, so that a busy row without bytes is kept too.
uint64_t WeightOf(const Row& row) {
  constexpr uint64_t kRequestBytes = 4096;
  const Traffic& traffic = row.traffic();
  return StoredBytesOf(row) + traffic.received_bytes() + traffic.sent_bytes() +
         traffic.requests() * kRequestBytes;
}

void ReplaceRows(Rows rows, Record& record) {
  record.clear_rows();
  for (auto& [id, row] : rows) *record.add_rows() = std::move(row);
}

void JoinSmallestQuarter(Record& record) {
  std::stable_sort(record.mutable_rows()->pointer_begin(), record.mutable_rows()->pointer_end(),
                   [](const Row* a, const Row* b) { return WeightOf(*a) > WeightOf(*b); });
  Rows rows;
  for (int i = 0; i < record.rows_size(); ++i) {
    const Row& row = record.rows(i);
    const bool stays = i < record.rows_size() / 4 * 3;
    AddNumbers(row, stays ? RowOf(rows, row.name(), row.owner()) : RowOf(rows, kOthers, kOthers));
  }
  ReplaceRows(std::move(rows), record);
}

}  // namespace

void AddTraffic(const Traffic& part, Traffic& sum) {
  sum.set_requests(sum.requests() + part.requests());
  sum.set_client_errors(sum.client_errors() + part.client_errors());
  sum.set_server_errors(sum.server_errors() + part.server_errors());
  sum.set_received_bytes(sum.received_bytes() + part.received_bytes());
  sum.set_sent_bytes(sum.sent_bytes() + part.sent_bytes());
}

void AddNumbers(const Row& part, Row& sum) {
  if (part.has_traffic()) AddTraffic(part.traffic(), *sum.mutable_traffic());
  for (int i = 0; i < part.class_bytes_size(); ++i) {
    if (i == sum.class_bytes_size()) sum.add_class_bytes(0);
    sum.set_class_bytes(i, sum.class_bytes(i) + part.class_bytes(i));
  }
}

Row& RowOf(Rows& rows, const std::string& name, const std::string& owner) {
  Row& row = rows[{name, owner}];
  row.set_name(name);
  row.set_owner(owner);
  return row;
}

uint64_t StoredBytesOf(const Row& row) {
  return std::accumulate(row.class_bytes().begin(), row.class_bytes().end(), uint64_t{0});
}

bool ApplyBatch(const Writer& writer, const Rows& batch, Record& record) {
  auto& writers = *record.mutable_writers();
  const auto known = std::ranges::find(writers, writer.id(), &Writer::id);
  if (known != writers.end()) {
    if (known->batch() >= writer.batch()) return false;
    writers.erase(known);
  }
  if (writers.size() >= kWritersMax) writers.DeleteSubrange(0, writers.size() - kWritersMax + 1);
  *writers.Add() = writer;
  Rows rows = batch;
  for (const Row& row : record.rows()) AddNumbers(row, RowOf(rows, row.name(), row.owner()));
  ReplaceRows(std::move(rows), record);
  return true;
}

absl::StatusOr<std::string> EncodeRecord(Record record) {
  for (;; JoinSmallestQuarter(record)) {
    if (record.ByteSizeLong() > client::kStoredRecordBytesMax) continue;
    ASSIGN_OR_RETURN(std::string stored, client::CompressRecord(record.SerializeAsString()));
    if (stored.size() <= kInlineRecordBytesMax) return stored;
  }
}

size_t CountExpired(const Resolution& resolution, const std::vector<int64_t>& intervals,
                    absl::Time now) {
  const int64_t oldest = resolution.IntervalAt(now) - resolution.kept;
  const int64_t too_old = std::ranges::lower_bound(intervals, oldest) - intervals.begin();
  return std::clamp<int64_t>(std::ssize(intervals) - resolution.kept - 1, 0, too_old);
}

}  // namespace ballast::usage
