// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/target.h"
#include "s3/api/parameters.h"
#include "s3/auth/post_policy.h"

namespace ballast::s3 {

using Parameters = std::vector<const Parameter*>;

// The validated values of the parameters that an operation understands, wherever the request carried
// them. Handlers see nothing else of a request. Pure.
//
// What the operation does not understand is ignored only if that cannot change its meaning; the rules
// are at the top of arguments.cc. Errors: NotImplemented, InvalidRequest, InvalidArgument, Parameter::error.
class Arguments {
 public:
  // `subresource` selected the operation; `lists` says that it reads a bucket or the service.
  static absl::StatusOr<Arguments> Parse(const Parameters& understood, const Request& request,
                                         const Query& query, absl::string_view subresource,
                                         bool lists);
  static absl::StatusOr<Arguments> ParseForm(const Parameters& understood,
                                             absl::Span<const FormField> fields);

  Arguments() = default;
  Arguments(Arguments&&) = default;
  Arguments& operator=(Arguments&&) = default;

  bool Has(const Parameter& parameter) const { return Find(parameter.name) != nullptr; }
  // Empty if it is absent. A choice is spelled as in Parameter::choices.
  absl::string_view Text(const Parameter& parameter) const;
  // The member of a family, such as "content-type" of kResponseHeaders.
  absl::string_view Member(const Parameter& family, absl::string_view suffix) const;
  std::optional<uint64_t> Number(const Parameter& parameter) const;
  std::optional<absl::Time> Date(const Parameter& parameter) const;

  // `request` with the header parameters as its only headers. It refers to this object.
  Request AsHeadersOf(Request request) const;

 private:
  struct Value {
    const Parameter* parameter;
    std::string name;
    std::string text;
  };

  const Value* Find(absl::string_view name) const;
  absl::Status AddHeader(const Parameters& understood, absl::string_view name,
                         absl::string_view text, bool writes);
  absl::Status Add(const Parameter& parameter, absl::string_view name, absl::string_view text,
                   bool writes);
  void CollectHeaders();

  std::vector<Value> values_;
  std::vector<HeaderField> headers_;  // refers to values_
};

}  // namespace ballast::s3
