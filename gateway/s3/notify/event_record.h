// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/string_view.h"
#include "protos/events.pb.h"

namespace ballast::s3 {

// The JSON body that reports one event (docs/s3/notifications.md#the-request). Pure.
std::string EventBody(const v1::Event& event, absl::string_view region, bool aws_format);

// Removes what a listing would not show of the new version: its content type and user metadata.
void HideDescription(v1::Event& event);

}  // namespace ballast::s3
