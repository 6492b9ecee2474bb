// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <pugixml.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/protocol/s3_error.h"
#include "protos/versions.pb.h"

// The documents and headers of versioning and object lock. Pure.

namespace ballast::s3 {

inline constexpr char kVersioningEnabled[] = "Enabled";
inline constexpr char kVersioningSuspended[] = "Suspended";

// The Status of a VersioningConfiguration; empty if it has none. MalformedXML, NotImplemented.
absl::StatusOr<std::string> ParseVersioning(pugi::xml_node root);

// For messages: "run 'ballast bucket versioning BUCKET on'".
std::string VersioningAdvice(absl::string_view bucket);

// The ObjectLockConfiguration of a bucket without a default retention.
std::string LockEnabledDocument();

// What the masters enforce for a bucket with these settings; `object_lock` is a document or empty.
// MalformedXML, InvalidRetentionPeriod.
absl::StatusOr<v1::BucketRules> RulesOf(absl::string_view versioning,
                                        absl::string_view object_lock);

// From the texts of headers or elements, both empty for no retention. `malformed` is the error for an
// unknown mode or an invalid date; InvalidArgument if the date is not after `now_unix_ms`.
absl::StatusOr<v1::Retention> ParseRetention(absl::string_view mode, absl::string_view until,
                                             uint64_t now_unix_ms, const ErrorCode& malformed);

absl::string_view ModeText(v1::RetentionMode mode);
absl::string_view LegalHoldText(v1::LegalHold hold);

}  // namespace ballast::s3
