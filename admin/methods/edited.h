// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <google/protobuf/message.h>
#include <google/protobuf/util/message_differencer.h>

#include <initializer_list>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "catalog/protocol/stale_edit.h"
#include "common/base/check.h"

// Compares the field `edited` of a request, if it has one, with the present state. Call these on the
// record that a conditional write replaces. They fail as s3::RefuseStaleEdit does. Pure.

namespace ballast::admin {

// Only these fields of the message count.
template <typename Request>
absl::Status CheckEdited(const Request& request, const google::protobuf::Message& present,
                         std::initializer_list<const char*> fields, absl::string_view subject) {
  if (!request.has_edited()) return absl::OkStatus();
  std::vector<const google::protobuf::FieldDescriptor*> compared;
  for (const char* const name : fields) {
    compared.push_back(present.GetDescriptor()->FindFieldByName(name));
    CHECK(compared.back() != nullptr) << name;
  }
  google::protobuf::util::MessageDifferencer differencer;
  differencer.set_message_field_comparison(google::protobuf::util::MessageDifferencer::EQUIVALENT);
  return s3::RefuseStaleEdit(
      differencer.CompareWithFields(request.edited(), present, compared, compared), subject);
}

template <typename Request>
absl::Status CheckEditedPolicy(const Request& request, const std::string& present) {
  return s3::RefuseStaleEdit(!request.has_edited() || request.edited() == present, "the policy");
}

template <typename Request>
absl::Status CheckEditedAttachment(const Request& request,
                                   const std::vector<std::string>& present) {
  const auto& edited = request.edited().names();
  return s3::RefuseStaleEdit(
      !request.has_edited() || std::set<std::string>(edited.begin(), edited.end()) ==
                                   std::set<std::string>(present.begin(), present.end()),
      "the list of attached policies");
}

}  // namespace ballast::admin
