// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/notify/event_record.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/types/buckets.h"
#include "gateway/s3/http/uri_coding.h"
#include "gateway/s3/model/notification_rules.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/version_ids.h"
#include "gateway/s3/model/webhooks.h"

namespace ballast::s3 {
namespace {

// MinIO spells them as Go spells headers: "X-Amz-Meta-Camera".
std::string CapitalizedHeader(std::string name) {
  for (size_t i = 0; i < name.size(); ++i) {
    if (i == 0 || name[i - 1] == '-') name[i] = absl::ascii_toupper(name[i]);
  }
  return name;
}

void AddCreatedObject(const v1::Event& event, bool with_metadata, nlohmann::json& object) {
  v1::ObjectInfo version;
  version.set_generation(event.generation());
  version.set_size_bytes(event.size_bytes());
  version.set_crc32c(event.crc32c());
  *version.mutable_metadata() = event.metadata();
  object["size"] = PlainSizeOf(version);
  object["eTag"] = EtagOf(version);
  if (!with_metadata) return;
  const std::string type(MetadataOf(version, "content-type"));
  object["contentType"] = type.empty() ? "binary/octet-stream" : type;
  nlohmann::json& metadata = object["userMetadata"];
  metadata["content-type"] = type.empty() ? "binary/octet-stream" : type;
  for (const v1::UserMetadata& entry : event.metadata()) {
    if (absl::StartsWith(entry.name(), "x-amz-meta-")) {
      metadata[CapitalizedHeader(entry.name())] = entry.value();
    }
  }
}

std::string FormatEvent(const v1::Event& event, absl::string_view region, bool aws_format,
                        bool with_metadata) {
  const std::pair<std::string, std::string> path =
      absl::StrSplit(event.key(), absl::MaxSplits('/', 1));
  const std::string key = UriEncode(path.second, aws_format ? Slash::kKept : Slash::kEncoded);
  nlohmann::json object;
  object["key"] = absl::StrReplaceAll(key, {{"%20", "+"}});
  object["sequencer"] =
      absl::AsciiStrToUpper(absl::StrCat(absl::Hex(event.sequence(), absl::kZeroPad16)));
  if (event.version_id() != 0) object["versionId"] = VersionIdOf(event);
  if (event.generation() != 0) AddCreatedObject(event, with_metadata, object);

  const std::string name(EventName(event.type()));
  nlohmann::json record;
  record["eventVersion"] = aws_format ? "2.1" : "2.0";
  record["eventSource"] = aws_format ? "aws:s3" : "minio:s3";
  record["awsRegion"] = std::string(region);
  record["eventTime"] = XmlDate(event.unix_ms());
  record["eventName"] = aws_format ? std::string(absl::StripPrefix(name, "s3:")) : name;
  // Amazon names itself where no client made the change, and parsers accept no other text.
  const auto or_service = [&](const std::string& text) {
    return text.empty() && aws_format ? "s3.amazonaws.com" : text;
  };
  const v1::EventOrigin& origin = event.origin();
  record["userIdentity"]["principalId"] =
      origin.request_id().empty() ? or_service(origin.principal()) : origin.principal();
  record["requestParameters"]["sourceIPAddress"] = or_service(origin.source_address());
  record["responseElements"]["x-amz-request-id"] = origin.request_id();
  record["responseElements"]["x-amz-id-2"] = origin.request_id();
  if (!aws_format) {
    record["requestParameters"]["principalId"] = origin.principal();
    record["requestParameters"]["region"] = std::string(region);
    record["source"] = {{"host", origin.source_address()}, {"port", ""}, {"userAgent", ""}};
  }
  nlohmann::json& about = record["s3"];
  about["s3SchemaVersion"] = "1.0";
  about["configurationId"] = event.subscription_id();
  about["bucket"]["name"] = path.first;
  about["bucket"]["arn"] = "arn:aws:s3:::" + path.first;
  about["bucket"]["ownerIdentity"]["principalId"] = "";
  about["object"] = std::move(object);

  nlohmann::json body;
  body["Records"].push_back(std::move(record));
  if (!aws_format) {
    body["EventName"] = name;
    body["Key"] = event.key();
  }
  return body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace

std::string EventBody(const v1::Event& event, absl::string_view region, bool aws_format) {
  return FormatEvent(event, region, aws_format, /*with_metadata=*/!aws_format);
}

std::string EventBodyFor(const Webhook& webhook, v1::Event event, absl::string_view region) {
  constexpr uint64_t kAboveUnixNanoseconds = uint64_t{1} << 62;
  if (webhook.configured) event.set_sequence(event.sequence() + kAboveUnixNanoseconds);
  return EventBody(event, region, webhook.aws_format);
}

std::string EventBodyWithoutMetadata(const v1::Event& event, absl::string_view region) {
  return FormatEvent(event, region, /*aws_format=*/false, /*with_metadata=*/false);
}

}  // namespace ballast::s3
