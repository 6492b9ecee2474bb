// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/buckets.h"

#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/sink.h"
#include "client/source.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/reserved_keys.h"
#include "gateway/s3/model/errors.h"

namespace ballast::s3 {
namespace {

using nlohmann::json;

constexpr uint64_t kRecordBytesMax = 1 << 20;
constexpr int kTriesMax = 20;

std::string Folder() { return absl::StrCat(kReservedPrefix, "s3/buckets/"); }
std::string KeyOf(const std::string& name) { return Folder() + name; }

absl::Status CheckName(absl::string_view name) {
  const auto allowed = [](char c) {
    return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '-' || c == '.' || c == '_' ||
           absl::ascii_isupper(c);
  };
  if (name.size() < 1 || name.size() > 63 || !std::all_of(name.begin(), name.end(), allowed) ||
      !absl::ascii_isalnum(name.front()) || !absl::ascii_isalnum(name.back())) {
    return MakeError(kInvalidBucketName,
                     "a bucket's name has 1 to 63 letters, digits, dots and hyphens");
  }
  return absl::OkStatus();
}

json ToJson(const Bucket& bucket) {
  return json{{"created_unix_ms", bucket.created_unix_ms},
              {"public_read", bucket.public_read},
              {"cors", bucket.cors},
              {"lifecycle", bucket.lifecycle},
              {"tagging", bucket.tagging}};
}

// Clients' texts need not be UTF-8.
std::string Encode(const Bucket& bucket) {
  return ToJson(bucket).dump(-1, ' ', false, json::error_handler_t::replace);
}

absl::StatusOr<Bucket> Decode(const std::string& name, const std::string& text) {
  const json record = json::parse(text, nullptr, /*allow_exceptions=*/false);
  json fields = ToJson(Bucket{});
  bool sound = record.is_object();
  for (auto& [field, value] : fields.items()) {
    if (!sound || !record.contains(field)) continue;
    sound = record[field].type() == value.type();
    value = record[field];
  }
  if (!sound) {
    return absl::DataLossError(absl::StrCat("the record of bucket '", name, "' is damaged"));
  }
  return Bucket{.name = name,
                .created_unix_ms = fields["created_unix_ms"],
                .public_read = fields["public_read"],
                .cors = fields["cors"],
                .lifecycle = fields["lifecycle"],
                .tagging = fields["tagging"]};
}

}  // namespace

absl::StatusOr<std::pair<Bucket, uint64_t>> Buckets::Load(const std::string& name) {
  RETURN_IF_ERROR(CheckName(name));
  std::string text;
  const auto sink = client::MakeStringSink(&text, kRecordBytesMax);
  const auto got = client_.Get(KeyOf(name), *sink, {});
  if (ReasonOf(got.status()) == v1::REASON_OBJECT_NOT_FOUND) {
    return MakeError(kNoSuchBucket, absl::StrCat("there is no bucket '", name, "'"));
  }
  RETURN_IF_ERROR(got.status());
  ASSIGN_OR_RETURN(Bucket bucket, Decode(name, text));
  return std::make_pair(std::move(bucket), got->object.generation());
}

absl::Status Buckets::Store(const Bucket& bucket, uint64_t generation) {
  const std::string text = Encode(bucket);
  if (text.size() > kRecordBytesMax) {
    return MakeError(kEntityTooLarge, "the settings of a bucket are over 1 MiB");
  }
  client::PutOptions put;
  put.if_generation_match = generation;
  const auto source = client::MakeStringSource(text);
  const absl::Status status = client_.Put(KeyOf(bucket.name), *source, put).status();
  known_.Forget(bucket.name);
  return status;
}

absl::StatusOr<Bucket> Buckets::Find(const std::string& name) {
  const SteadyTime now = RealClock().SteadyNow();
  if (auto known = known_.Find(name, now); known.has_value()) {
    return *std::move(known);
  }
  ASSIGN_OR_RETURN(auto loaded, Load(name));
  known_.Keep(name, now, loaded.first);
  return std::move(loaded.first);
}

absl::StatusOr<std::vector<Bucket>> Buckets::List() {
  std::vector<Bucket> buckets;
  client::ListOptions list;
  list.prefix = Folder();
  auto lister = client_.Lister(list);
  while (true) {
    ASSIGN_OR_RETURN(const auto page, lister.Next(kListPageMax));
    for (const v1::ObjectInfo& object : page) {
      const std::string name = object.key().substr(list.prefix.size());
      auto bucket = Find(name);
      if (bucket.ok()) {
        buckets.push_back(*std::move(bucket));
      } else if (absl::IsDataLoss(bucket.status())) {
        buckets.emplace_back().name = name;  // one damaged record hides no other bucket
      } else if (ErrorOf(bucket.status()).name != kNoSuchBucket.name) {
        return bucket.status();
      }
    }
    if (page.size() < kListPageMax) {
      return buckets;
    }
  }
}

absl::Status Buckets::Create(const Bucket& fresh) {
  RETURN_IF_ERROR(CheckName(fresh.name));
  const absl::Status status = Store(fresh, 0);
  return ReasonOf(status) == v1::REASON_GENERATION_MISMATCH ? absl::OkStatus() : status;
}

absl::Status Buckets::Delete(const std::string& name) {
  ASSIGN_OR_RETURN(const auto loaded, Load(name));
  client::ListOptions list;
  list.prefix = name + "/";
  list.limit = 1;
  ASSIGN_OR_RETURN(const auto page, client_.List(list));
  if (!page.objects.empty()) {
    return MakeError(kBucketNotEmpty, "the bucket is not empty");
  }
  client::DeleteOptions options;
  options.if_generation_match = loaded.second;
  const absl::Status status = client_.Delete(KeyOf(name), options).status();
  known_.Forget(name);
  return status;
}

absl::Status Buckets::Change(const std::string& name, const std::function<void(Bucket&)>& change) {
  absl::Status status;
  for (int i = 0; i < kTriesMax; ++i) {
    ASSIGN_OR_RETURN(auto loaded, Load(name));
    change(loaded.first);
    status = Store(loaded.first, loaded.second);
    if (ReasonOf(status) != v1::REASON_GENERATION_MISMATCH) {
      break;
    }
  }
  return status;
}

}  // namespace ballast::s3
