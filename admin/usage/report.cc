// SPDX-License-Identifier: Apache-2.0
#include "admin/usage/report.h"

#include <algorithm>
#include <pugixml.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/documents/tags.h"
#include "catalog/policy/grants.h"
#include "catalog/protocol/xml.h"
#include "common/types/error.h"
#include "common/types/objects/storage_class.h"

namespace ballast::usage {
namespace {

constexpr size_t kReportRowsMax = 100'000;
constexpr absl::Duration kRangeDefault = absl::Hours(30 * 24);
constexpr absl::string_view kGroupings[] = {"", "bucket", "user", "key", "tag"};

s3::Tags TagsOf(const s3::Bucket& bucket) {
  pugi::xml_document document;
  const absl::StatusOr<pugi::xml_node> root = s3::ParseRoot(document, bucket.tagging, "Tagging");
  return root.ok() ? s3::ParseTagging(*root, s3::kBucketTagsMax).value_or(s3::Tags()) : s3::Tags();
}

absl::Time TimeOf(uint64_t unix_ms) {
  return absl::FromUnixMillis(static_cast<int64_t>(std::min<uint64_t>(unix_ms, INT64_MAX)));
}

}  // namespace

absl::StatusOr<Range> PlanRange(const v1::admin::ReportUsageRequest& request, absl::Time now) {
  if (!absl::c_linear_search(kGroupings, request.by())) {
    return InvalidArgument("usage is reported by bucket, user, key or tag");
  }
  if (!request.tag().empty() && request.by() != "tag") {
    return InvalidArgument("a tag's key is only for a report by tag");
  }
  const std::string& interval = request.interval();
  if (!interval.empty() && interval != kHourly.name && interval != kDaily.name) {
    return InvalidArgument("the interval is hour or day");
  }
  const absl::Time end = now + absl::Milliseconds(1);
  const absl::Time until =
      request.until_unix_ms() == 0 ? end : std::min(end, TimeOf(request.until_unix_ms()));
  const absl::Time since =
      request.since_unix_ms() == 0 ? until - kRangeDefault : TimeOf(request.since_unix_ms());
  if (since >= until) return InvalidArgument("the range must begin in the past, before its end");
  const bool has_hours = kHourly.IntervalAt(since) >= kHourly.IntervalAt(now) - kHourly.kept;
  const Resolution resolution =
      (interval.empty() ? has_hours : interval == kHourly.name) ? kHourly : kDaily;
  const Range range{
      resolution,
      std::max(resolution.IntervalAt(since), resolution.IntervalAt(now) - resolution.kept),
      resolution.IntervalAt(until - absl::Milliseconds(1))};
  if (range.last < range.first) {
    return InvalidArgument("usage is kept by hour for a week, and by day for 400 days");
  }
  return range;
}

ReportBuilder::ReportBuilder(const v1::admin::ReportUsageRequest& request, const Range& range,
                             std::optional<std::string> owner,
                             const std::vector<s3::Bucket>& buckets)
    : request_(request), range_(range), owner_(std::move(owner)) {
  for (const s3::Bucket& bucket : buckets) {
    if (TimeOf(bucket.created_unix_ms) >= range.resolution.BeginOf(range.first)) {
      new_buckets_.insert(bucket.name);
    }
    if (request.by() != "tag" || (owner_.has_value() && s3::OwnerOf(bucket) != *owner_)) continue;
    for (const auto& [key, value] : TagsOf(bucket)) {
      std::string tag = absl::StrCat(key, "=", value);
      if (request.tag().empty() || request.tag() == key || request.tag() == tag) {
        tags_[bucket.name].push_back(std::move(tag));
      }
    }
  }
  const int64_t interval_ms = range.resolution.interval_ms;
  report_.set_since_unix_ms(range.first * interval_ms);
  report_.set_until_unix_ms((range.last + 1) * interval_ms);
  report_.set_interval(std::string(range.resolution.name));
  report_.set_own_only(owner_.has_value());
  for (int64_t interval = range.first; interval <= range.last; ++interval) {
    v1::admin::UsageInterval& added = *report_.add_intervals();
    added.set_begin_unix_ms(interval * interval_ms);
    added.mutable_traffic();
  }
}

bool ReportBuilder::ForEachSum(const Row& row, absl::FunctionRef<void(Sum&)> visit) {
  if (owner_.has_value() && row.owner() != *owner_) return false;
  bool counts = false;
  const auto visit_named = [&](absl::string_view name, absl::string_view owner) {
    if (request_.has_name() && name != request_.name()) return;
    const bool fits = sums_.size() < kReportRowsMax || sums_.contains(name);
    Sum& sum = sums_[fits ? name : kOthers];
    if (fits && sum.numbers.owner() != owner) sum.numbers.set_owner(std::string(owner));
    visit(sum);
    counts = true;
  };
  if (request_.by() == "user") {
    visit_named(s3::iam::NameOfAccount(row.owner()), "");
  } else if (request_.by() != "tag") {
    visit_named(row.name(), row.name().empty() ? absl::string_view() : row.owner());
  } else if (const auto tags = tags_.find(row.name()); tags != tags_.end()) {
    for (const std::string& tag : tags->second) visit_named(tag, "");
  } else {
    visit_named(row.name() == kOthers ? kOthers : "", "");
  }
  return counts;
}

void ReportBuilder::AddRequests(int64_t interval, const Record& record) {
  Traffic& total =
      *report_.mutable_intervals(static_cast<int>(interval - range_.first))->mutable_traffic();
  for (const Row& row : record.rows()) {
    const auto add = [&row](Sum& sum) { AddNumbers(row, sum.numbers); };
    if (ForEachSum(row, add)) AddTraffic(row.traffic(), total);
  }
}

void ReportBuilder::AddStored(int64_t interval, const Record& record) {
  measurements_.push_back(interval);
  uint64_t total = 0;
  for (const Row& row : record.rows()) {
    const uint64_t bytes = StoredBytesOf(row);
    const auto add = [&](Sum& sum) {
      if (std::exchange(sum.measured_in, interval) != interval) sum.numbers.clear_class_bytes();
      AddNumbers(row, sum.numbers);
      // In a new or upgraded store, the first measurement is later than the start of the range.
      const bool is_new = interval > range_.first && new_buckets_.contains(row.name());
      if (measurements_.size() == 1 && !is_new) sum.first_bytes += bytes;
      if (interval > range_.first) sum.summed_bytes += static_cast<double>(bytes);
    };
    if (ForEachSum(row, add)) total += bytes;
  }
  if (interval == range_.first) return;
  report_.mutable_intervals(static_cast<int>(interval - 1 - range_.first))->set_stored_bytes(total);
}

v1::admin::UsageReport ReportBuilder::Finish() && {
  const auto ends = static_cast<double>(std::ranges::count_if(
      measurements_, [this](int64_t interval) { return interval > range_.first; }));
  for (auto& [name, sum] : sums_) {
    if (!measurements_.empty() && sum.measured_in != measurements_.back()) {
      sum.numbers.clear_class_bytes();  // its buckets are gone
    }
    v1::admin::UsageRow& row = *report_.add_rows();
    row.set_name(name);
    row.set_user(std::string(s3::iam::NameOfAccount(sum.numbers.owner())));
    *row.mutable_traffic() = sum.numbers.traffic();
    row.set_stored_bytes(StoredBytesOf(sum.numbers));
    row.set_growth_bytes(static_cast<int64_t>(row.stored_bytes() - sum.first_bytes));
    row.set_average_stored_bytes(ends == 0 ? row.stored_bytes()
                                           : static_cast<uint64_t>(sum.summed_bytes / ends));
    for (int i = 0; i < sum.numbers.class_bytes_size(); ++i) {
      if (sum.numbers.class_bytes(i) == 0) continue;
      v1::admin::StoredBytes& of_class = *row.add_classes();
      of_class.set_storage_class(std::string(StorageClassName(StorageClassNumbered(i))));
      of_class.set_size_bytes(sum.numbers.class_bytes(i));
    }
  }
  std::sort(report_.mutable_rows()->pointer_begin(), report_.mutable_rows()->pointer_end(),
            [](const auto* a, const auto* b) { return a->name() < b->name(); });
  return std::move(report_);
}

}  // namespace ballast::usage
