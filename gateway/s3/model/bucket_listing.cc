// SPDX-License-Identifier: Apache-2.0
// How Buckets reads many records.
#include <string>
#include <utility>
#include <vector>

#include "client/admin/records.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/bucket_name.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/object_facts.h"

namespace ballast::s3 {

absl::StatusOr<std::vector<Bucket>> Buckets::List() {
  return Select([](const Bucket&) { return true; });
}

absl::StatusOr<std::vector<Bucket>> Buckets::ListRecords() {
  return SelectRecords(/*with_plain=*/true, [](const Bucket&) { return true; });
}

absl::StatusOr<std::vector<Bucket>> Buckets::Select(Filter wanted) {
  return SelectRecords(/*with_plain=*/true,
                       [wanted](const Bucket& one) { return one.view.empty() && wanted(one); });
}

absl::StatusOr<std::vector<Bucket>> Buckets::SelectUnlessPlain(Filter wanted) {
  return SelectRecords(/*with_plain=*/false,
                       [wanted](const Bucket& one) { return one.view.empty() && wanted(one); });
}

absl::StatusOr<std::vector<Bucket>> Buckets::SelectRecords(bool with_plain, Filter wanted) {
  std::vector<Bucket> buckets;
  RETURN_IF_ERROR(Scan(client::ListOptions(), with_plain, wanted, [&buckets](Bucket&& bucket) {
    buckets.push_back(std::move(bucket));
    return true;
  }));
  return buckets;
}

absl::StatusOr<uint64_t> Buckets::Count() {
  uint64_t count = 0;
  const auto reads = [&count](const v1::ObjectInfo& object) {
    const bool plain = MetadataOf(object, kPlainBucketEntry) == "1";
    if (plain) ++count;
    return !plain;
  };
  const auto add = [&count](const std::string& name, client::Records::Record&& record) {
    if (!CheckBucketName(name).ok()) return true;
    const absl::StatusOr<Bucket> bucket = DecodeBucket(name, record.text);
    if (!bucket.ok() || (bucket->view.empty() && bucket->state != Bucket::State::kDeleted)) ++count;
    return true;
  };
  client::ListOptions all;
  all.cancel = cancel_;
  RETURN_IF_ERROR(client::Records(client_, client::kBucketDirectory).Scan(all, reads, add));
  return count;
}

absl::Status Buckets::ScanRecords(const client::ListOptions& range, Visitor visit) {
  const auto all = [](const Bucket&) { return true; };
  return Scan(range, /*with_plain=*/true, all, visit);
}

absl::Status Buckets::Scan(client::ListOptions range, bool with_plain, Filter wanted,
                           Visitor visit) {
  const uint64_t epoch = epoch_;
  const auto reads = [with_plain](const v1::ObjectInfo& object) {
    return with_plain || MetadataOf(object, kPlainBucketEntry) != "1";
  };
  const auto add = [&](const std::string& name, client::Records::Record&& record) {
    if (!CheckBucketName(name).ok()) return true;
    absl::StatusOr<Bucket> bucket = DecodeBucket(name, record.text);
    if (!bucket.ok()) {
      bucket.emplace().name = name;  // without a generation; it hides no other bucket
    } else {
      bucket->generation = record.generation;
      bucket->write_epoch = epoch;
    }
    if (bucket->state == Bucket::State::kDeleted || !wanted(*bucket)) return true;
    if (bucket->generation != 0) ParseSettings(*bucket);
    return visit(*std::move(bucket));
  };
  range.cancel = cancel_;
  return client::Records(client_, client::kBucketDirectory).Scan(std::move(range), reads, add);
}

}  // namespace ballast::s3
