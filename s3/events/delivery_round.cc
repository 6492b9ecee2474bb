// SPDX-License-Identifier: Apache-2.0
#include "s3/events/delivery_round.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/config/webhooks.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/uri_coding.h"
#include "catalog/protocol/version_ids.h"
#include "catalog/records/envelope.h"
#include "common/types/objects/events.h"

namespace ballast::s3 {

DeliveryRound::DeliveryRound(std::vector<v1::Event> events, bool records_failures)
    : events_(std::move(events)), records_failures_(records_failures) {
  // Oldest first, so that a slow receiver starves no shard. A shard keeps its order even if its leader's
  // clock went back.
  std::multimap<uint64_t, const v1::Event*> by_time;
  std::map<uint32_t, uint64_t> latest_ms;
  for (const v1::Event& event : events_) {
    uint64_t& unix_ms = latest_ms[event.shard()];
    unix_ms = std::max(unix_ms, event.unix_ms());
    by_time.emplace(unix_ms, &event);
  }
  for (const auto& [unix_ms, event] : by_time) waiting_.push_back(event);
}

void DeliveryRound::StartAt(uint64_t position) {
  if (waiting_.empty()) return;
  const auto skipped = static_cast<std::ptrdiff_t>(position % waiting_.size());
  std::rotate(waiting_.begin(), std::next(waiting_.begin(), skipped), waiting_.end());
}

const v1::Event* DeliveryRound::Next(absl::Duration elapsed) {
  if (unavailable_ || in_flight_ == kInFlightMax || elapsed >= kStartsWithin) return nullptr;
  const auto next = std::find_if(waiting_.begin(), waiting_.end(), [this](const v1::Event* event) {
    return !blocked_keys_.contains(event->key());
  });
  if (next == waiting_.end()) return nullptr;
  const v1::Event* const event = *next;
  waiting_.erase(next);
  blocked_keys_.insert(event->key());
  ++in_flight_;
  return event;
}

void DeliveryRound::OnResponse(const v1::Event& event, int http_status) {
  --in_flight_;
  if (AcceptsEvent(http_status)) {
    delivered_.push_back(&event);
    blocked_keys_.erase(event.key());
    return;
  }
  if (records_failures_) failed_.push_back(&event);
  if (http_status == 0 || http_status == 429 ||
      (!records_failures_ && http_status >= 502 && http_status <= 504)) {
    unavailable_ = true;
  }
}

absl::Duration DeliveryBackoff(int failed_rounds) {
  return std::min(absl::Milliseconds(250) * (1 << std::clamp(failed_rounds - 1, 0, 10)),
                  absl::Seconds(30));
}

absl::Status AcknowledgeEvents(client::Client& client, GroupId group, const std::string& target,
                               const std::vector<const v1::Event*>& events,
                               const std::vector<const v1::Event*>& failed, absl::string_view error,
                               const client::CallControl& control) {
  if (events.empty() && failed.empty()) return absl::OkStatus();
  v1::AcknowledgeEventsRequest request;
  request.set_target(target);
  const auto name = [](const v1::Event& event, v1::AcknowledgeEventsRequest::Id& id) {
    id.set_shard(event.shard());
    id.set_sequence(event.sequence());
  };
  for (const v1::Event* event : events) name(*event, *request.add_events());
  for (const v1::Event* event : failed) name(*event, *request.add_failed());
  request.set_error(std::string(error.substr(0, kEventErrorBytesMax)));
  return client.metadata()
      .Ask<v1::AcknowledgeEventsResponse>(client::Target(group), request, control)
      .status();
}

namespace {

constexpr auto kAuditEventType = static_cast<v1::EventType>(31);
// MinIO's sequencers are Unix times in nanoseconds. A receiver that has seen those would ignore
// events with lower ones as repetitions.
constexpr uint64_t kAboveUnixNanoseconds = uint64_t{1} << 62;

// MinIO spells them as Go spells headers: "X-Amz-Meta-Camera".
std::string CapitalizedHeader(std::string name) {
  for (size_t i = 0; i < name.size(); ++i) {
    if (i == 0 || name[i - 1] == '-') name[i] = absl::ascii_toupper(name[i]);
  }
  return name;
}

// A JSON string. Building a document for each event would take longer than delivering it.
std::string EventText(absl::string_view text) {
  const auto plain = [](char c) { return absl::ascii_isprint(c) && c != '"' && c != '\\'; };
  if (absl::c_all_of(text, plain)) return absl::StrCat("\"", text, "\"");
  return client::RecordText(std::string(text));
}

void AddCreatedObject(const v1::Event& event, bool with_metadata, std::string& body) {
  v1::ObjectInfo version;
  version.set_generation(event.generation());
  version.set_size_bytes(event.size_bytes());
  version.set_crc32c(event.crc32c());
  *version.mutable_metadata() = event.metadata();
  absl::StrAppend(&body, R"(,"size":)", PlainSizeOf(version), R"(,"eTag":)",
                  EventText(EtagOf(version)));
  if (!with_metadata) return;
  const std::string stored(MetadataOf(version, "content-type"));
  const std::string type = EventText(stored.empty() ? "binary/octet-stream" : stored);
  absl::StrAppend(&body, R"(,"contentType":)", type, R"(,"userMetadata":{"content-type":)", type);
  for (const v1::UserMetadata& entry : event.metadata()) {
    if (absl::StartsWith(entry.name(), "x-amz-meta-")) {
      absl::StrAppend(&body, ",", EventText(CapitalizedHeader(entry.name())), ":",
                      EventText(entry.value()));
    }
  }
  body += '}';
}

void AddRequester(const v1::EventOrigin& origin, absl::string_view region, bool aws_format,
                  std::string& body) {
  // Amazon names itself where no client made the change, and parsers accept no other text.
  const auto or_service = [&](const std::string& text) {
    return EventText(text.empty() && aws_format ? "s3.amazonaws.com" : text);
  };
  const std::string principal = EventText(origin.principal());
  const std::string address = or_service(origin.source_address());
  const std::string id = EventText(origin.request_id());
  absl::StrAppend(&body, R"(,"userIdentity":{"principalId":)",
                  origin.request_id().empty() ? or_service(origin.principal()) : principal,
                  R"(},"responseElements":{"x-amz-request-id":)", id, R"(,"x-amz-id-2":)", id,
                  R"(},"requestParameters":{"sourceIPAddress":)", address);
  if (!aws_format) {
    absl::StrAppend(&body, R"(,"principalId":)", principal, R"(,"region":)", EventText(region),
                    R"(},"source":{"host":)", address, R"(,"port":"","userAgent":"")");
  }
  body += '}';
}

std::string FormatEvent(const v1::Event& event, absl::string_view region, bool aws_format,
                        bool with_metadata, uint64_t sequencer_offset = 0) {
  const absl::string_view name = EventName(event.type());
  std::string body = "{";
  body.reserve(1024);
  if (!aws_format) {
    absl::StrAppend(&body, R"("EventName":")", name, R"(","Key":)", EventText(event.key()), ",");
  }
  absl::StrAppend(&body, R"("Records":[{"eventVersion":")", aws_format ? "2.1" : "2.0",
                  R"(","eventSource":")", aws_format ? "aws:s3" : "minio:s3", R"(","awsRegion":)",
                  EventText(region), R"(,"eventTime":)", EventText(XmlDate(event.unix_ms())),
                  R"(,"eventName":)",
                  EventText(aws_format ? absl::StripPrefix(name, "s3:") : name));
  AddRequester(event.origin(), region, aws_format, body);

  const std::pair<std::string, std::string> path =
      absl::StrSplit(event.key(), absl::MaxSplits('/', 1));
  const std::string key = UriEncode(path.second, aws_format ? Slash::kKept : Slash::kEncoded);
  // A read has the same sequencer whether or not it has waited in a shard.
  const uint64_t sequencer =
      sequencer_offset + (IsAddedEventType(event.type()) ? event.generation() : event.sequence());
  absl::StrAppend(
      &body, R"(,"s3":{"s3SchemaVersion":"1.0","configurationId":)",
      EventText(event.subscription_id()), R"(,"bucket":{"name":)", EventText(path.first),
      R"(,"arn":)", EventText("arn:aws:s3:::" + path.first),
      R"(,"ownerIdentity":{"principalId":""}},"object":{"key":)",
      EventText(absl::StrReplaceAll(key, {{"%20", "+"}})), R"(,"sequencer":)",
      EventText(absl::AsciiStrToUpper(absl::StrCat(absl::Hex(sequencer, absl::kZeroPad16)))));
  if (event.version_id() != 0)
    absl::StrAppend(&body, R"(,"versionId":)", EventText(VersionIdOf(event)));
  if (event.generation() != 0) AddCreatedObject(event, with_metadata, body);
  body += "}}}]}";
  return body;
}

}  // namespace

std::string EventBody(const v1::Event& event, absl::string_view region, bool aws_format) {
  return FormatEvent(event, region, aws_format, /*with_metadata=*/!aws_format);
}

std::string EventBodyFor(const Webhook& webhook, const v1::Event& event, absl::string_view region) {
  if (event.type() == kAuditEventType && !event.metadata().empty())
    return event.metadata(0).value();
  return FormatEvent(event, region, webhook.aws_format, /*with_metadata=*/!webhook.aws_format,
                     webhook.configured ? kAboveUnixNanoseconds : 0);
}

v1::Event AuditEvent(std::string entry, std::string request_id, absl::Time time) {
  v1::Event event;
  event.set_type(kAuditEventType);
  event.set_key(std::move(request_id));
  event.set_unix_ms(absl::ToUnixMillis(time));
  v1::UserMetadata& content = *event.add_metadata();
  content.set_name("x-amz-meta-entry");
  content.set_value(std::move(entry));
  return event;
}

std::string BrokerEventBody(const v1::Event& event, absl::string_view region) {
  return FormatEvent(event, region, /*aws_format=*/false, /*with_metadata=*/true,
                     kAboveUnixNanoseconds);
}

std::string EventBodyWithoutMetadata(const v1::Event& event, absl::string_view region) {
  return FormatEvent(event, region, /*aws_format=*/false, /*with_metadata=*/false);
}

}  // namespace ballast::s3
