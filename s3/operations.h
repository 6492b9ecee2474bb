// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "s3/api/call.h"

namespace ballast::s3 {

enum class Resource { kService, kBucket, kObject };

// One row of the table of operations. Routing, permissions and parameters all follow from it.
struct Operation {
  // What tells it from another operation with the same method, resource and sub-resource.
  enum class Variant { kPlain, kCopy, kListV2, kSts };
  enum class Body {
    kNone,      // a body is verified and discarded
    kDocument,  // the handler reads it
    kContent,   // the handler stores it
    kForm,      // holds the signature and the parameters
    kQuery,     // holds the parameters of STS
  };

  absl::string_view name;
  absl::string_view method;
  Resource resource;
  absl::string_view subresource;
  absl::string_view action;                         // of IAM
  std::function<absl::Status(Call&)> handler = {};  // empty: S3 has it, Ballast does not
  Parameters parameters = {};
  Body body = Body::kNone;
  Variant variant = Variant::kPlain;
};

absl::Span<const Operation> Operations();

// The parameters that frame and verify the body of a write.
const Parameters& BodyParameters();

// How a write fence treats the operation, unless it comes from another store.
v1::Writer WriterOfOperation(const Operation& operation, const iam::Principal& principal);

// AccessDenied unless a view allows it: a read, or the deletion of a listed view.
absl::Status CheckAllowedInView(const Operation& operation, const View& view);

// The operation that a request asks for. MethodNotAllowed if there is none. Pure.
absl::StatusOr<const Operation*> Route(const Request& request, const ObjectName& name,
                                       const Query& query);

}  // namespace ballast::s3
