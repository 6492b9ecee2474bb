// SPDX-License-Identifier: Apache-2.0
// The stored form of a bucket (gateway/s3/README.md).
#include "gateway/s3/model/bucket_record.h"

#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "client/records/envelope.h"
#include "client/records/migrations.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/setting_table.h"

namespace ballast::s3 {
namespace {

using nlohmann::json;

json ToJson(const Bucket& bucket) {
  json record = {{"closing", bucket.state == Bucket::State::kClosing},
                 {"deleted", bucket.state == Bucket::State::kDeleted}};
  for (const setting::Row& row : setting::Rows()) {
    for (const setting::Field& field : row.fields) record[field.name] = field.Read(bucket);
  }
  return record;
}

}  // namespace

// Clients' texts need not be UTF-8.
std::string EncodeBucket(const Bucket& bucket) {
  json record = ToJson(bucket);
  if (!bucket.limits().any()) {
    record.erase("requests_per_second");
    record.erase("bytes_per_second");
  }
  if (bucket.compression.empty()) record.erase("compression");
  return client::RecordText(record);
}

absl::StatusOr<Bucket> DecodeBucket(const std::string& name, const std::string& text) {
  json record = json::parse(text, nullptr, /*allow_exceptions=*/false);
  client::UnguardBucket(record);
  Bucket bucket;
  bucket.name = name;
  bool sound = record.is_object();
  for (const setting::Row& row : setting::Rows()) {
    for (const setting::Field& field : row.fields) {
      if (record.contains(field.name)) sound &= field.Write(record[field.name], bucket);
    }
  }
  for (const auto& [flag, state] : {std::pair("closing", Bucket::State::kClosing),
                                    std::pair("deleted", Bucket::State::kDeleted)}) {
    if (!record.contains(flag)) continue;
    sound &= record[flag].is_boolean();
    if (record[flag] == true) bucket.state = state;
  }
  if (!sound) {
    return absl::DataLossError(absl::StrCat("the record of bucket '", name, "' is damaged"));
  }
  return bucket;
}

}  // namespace ballast::s3
