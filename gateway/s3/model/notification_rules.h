// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "protos/events.pb.h"

// A bucket's NotificationConfiguration (docs/s3/notifications.md). Pure.

namespace ballast::s3 {

// Bits of Subscription.types. The masters queue changes; the types of reads exist only in endpoints.
inline constexpr uint32_t kChangeEventTypes = 0xffff;
inline constexpr uint32_t kAllEventTypes = 0xffffffff;

// Does not check that the targets exist. MalformedXML, InvalidArgument, NotImplemented.
absl::StatusOr<v1::Notifications> ParseNotifications(absl::string_view xml);
// Of a stored document, whose rules may overlap: the subscriptions, reduced to `types`.
absl::StatusOr<v1::Notifications> LoadNotifications(absl::string_view xml, uint32_t types);
// Whether a stored document may have a rule for reads.
bool NamesReadEvents(absl::string_view xml);
// Whether it has a rule for a broker.
bool NamesBrokers(absl::string_view xml);
// Of an S3 operation; EVENT_TYPE_UNSPECIFIED if it is no such read.
v1::EventType ReadEventOf(absl::string_view operation);

// As Subscription.types, for a text such as "s3:ObjectCreated:*"; 0 if it names no supported event.
uint32_t EventTypesNamed(absl::string_view text);

// Such as "s3:ObjectCreated:Put"; empty for an unknown type.
absl::string_view EventName(v1::EventType type);

// The ARN by which a configuration names a webhook.
std::string WebhookArn(absl::string_view name);

}  // namespace ballast::s3
