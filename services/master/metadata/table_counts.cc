// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/table_counts.h"

#include "common/types/buckets.h"
#include "common/types/limits.h"

namespace ballast::master {

void TableCounts::Add(const ObjectRecord& record, int change) {
  records += change;
  const absl::string_view bucket = BucketOfKey(record.key());
  if (!bucket.empty() && bucket.size() <= kBucketNameBytesMax) {
    const auto sum = usage.try_emplace(bucket).first;
    for (TableUsage* const counted : {&sum->second, &bucketed}) {
      counted->records += change;
      counted->markers += record.is_delete_marker() ? change : 0;
      counted->bytes += record.size_bytes() * change;
    }
    if (sum->second.records == 0) usage.erase(sum);
  }
  if (record.is_inline()) return;
  const auto it = chunked.try_emplace({record.replica_source(), record.wanted_replicas()}).first;
  it->second += change;
  if (it->second == 0) chunked.erase(it);
}

void TableCounts::Write(VarintWriter& out) const {
  out.Number(records).Number(chunked.size());
  for (const auto& [kind, count] : chunked)
    out.Number(kind.first).Number(kind.second).Number(count);
  out.Number(usage.size());
  const std::map<absl::string_view, TableUsage> sorted(usage.begin(), usage.end());
  for (const auto& [bucket, sum] : sorted) {
    out.Bytes(bucket).Number(sum.records).Number(sum.markers).Number(sum.bytes);
  }
}

TableCounts TableCounts::Read(VarintReader& in) {
  TableCounts counts;
  counts.records = in.Number();
  for (uint64_t left = in.Number(); left > 0 && in.ok(); --left) {
    const auto source = static_cast<ReplicaSource>(in.Number());
    const auto wanted = static_cast<uint32_t>(in.Number());
    counts.chunked[{source, wanted}] = in.Number();
  }
  for (uint64_t left = in.Number(); left > 0 && in.ok(); --left) {
    TableUsage& sum = counts.usage[in.Bytes()];
    sum.records = in.Number();
    sum.markers = in.Number();
    sum.bytes = in.Number();
    counts.bucketed.records += sum.records;
    counts.bucketed.markers += sum.markers;
    counts.bucketed.bytes += sum.bytes;
  }
  return counts;
}

}  // namespace ballast::master
