// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "protos/events.pb.h"

namespace ballast::s3 {

struct Webhook;

// The JSON body that reports one event (docs/s3/notifications.md#the-request). Pure.
std::string EventBody(const v1::Event& event, absl::string_view region, bool aws_format);

// The same for a webhook. The sequencers of one from MinIO's settings are above those that MinIO sent.
std::string EventBodyFor(const Webhook& webhook, const v1::Event& event, absl::string_view region);
// An event for which EventBodyFor gives `entry`.
v1::Event AuditEvent(std::string entry, std::string request_id, absl::Time time);
// The record for a broker, with such sequencers.
std::string BrokerEventBody(const v1::Event& event, absl::string_view region);

// The same in MinIO's format, without what a listing would not show: content type and user metadata.
std::string EventBodyWithoutMetadata(const v1::Event& event, absl::string_view region);

}  // namespace ballast::s3
