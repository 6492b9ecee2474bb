// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <memory>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/policy/evaluator.h"
#include "common/base/byte_units.h"
#include "protos/admin_options.pb.h"
#include "protos/admin_service.pb.h"

// The methods of protos/admin_service.proto, and who may call them. Pure.

namespace ballast {

namespace api = v1::admin;

}  // namespace ballast

namespace ballast::admin {

using google::protobuf::Message;

inline constexpr size_t kRequestBytesMax = MiB(1);
// A value takes far more memory than a short one has bytes.
inline constexpr size_t kRequestValuesMax = 100'000;
inline constexpr size_t kQuotedNameBytesMax = 64;  // of an unknown name in an error
// Of a method's URL on the S3 port. No bucket can have this name.
inline constexpr absl::string_view kHttpPrefix = "/.ballast/admin/v1/";
// The header or metadata entry with the time for which the server may retry, in milliseconds.
inline constexpr char kTimeoutHeader[] = "x-ballast-timeout-ms";
// The same for calls to the shard controllers, by gRPC, if it differs.
inline constexpr char kControllerTimeoutHeader[] = "x-ballast-controller-timeout-ms";
// A trailer of every gRPC response of a handler. An error without it is one of the transport.
inline constexpr char kServedTrailer[] = "ballast-served";

// One method of the service. Each has a request type of its own.
class Method {
 public:
  explicit Method(const google::protobuf::MethodDescriptor& descriptor)
      : descriptor_(&descriptor) {}

  static const google::protobuf::ServiceDescriptor& Service();
  // UNIMPLEMENTED if there is none.
  static absl::StatusOr<Method> Named(absl::string_view name);
  // Requires: `request` is that of a method.
  static Method Of(const Message& request);

  const google::protobuf::MethodDescriptor& descriptor() const { return *descriptor_; }
  std::string name() const { return std::string(descriptor_->name()); }
  const api::Access& access() const { return descriptor_->options().GetExtension(api::access); }
  bool streams() const { return descriptor_->server_streaming(); }
  bool audited() const { return access().effect() != api::Access::EFFECT_READ; }
  bool repeatable() const { return access().effect() != api::Access::EFFECT_CHANGE; }

  std::unique_ptr<Message> NewRequest() const;
  std::unique_ptr<Message> NewResponse() const;

 private:
  const google::protobuf::MethodDescriptor* descriptor_;
};

// Null if the message has another type.
template <typename Type>
const Type* As(const Message& message) {
  return message.GetDescriptor() == Type::descriptor() ? static_cast<const Type*>(&message)
                                                       : nullptr;
}

// Receives each response of a call. Its error ends the call.
using Emit = absl::FunctionRef<absl::Status(const Message&)>;

// What a caller has shown: a role by gRPC, or else an access key.
struct Grant {
  std::optional<api::Access::Role> role = std::nullopt;
  api::Access::Key key = api::Access::KEY_UNSPECIFIED;
  // With an access key, whose policies may allow what `key` does not.
  std::shared_ptr<const s3::iam::Principal> principal = nullptr;
  s3::iam::Context context = {};  // the request's condition keys
  // Replaces the action that the method declares, for a transport that has actions of its own.
  std::string action = "";
};

// How much of a method a caller may use.
enum class Reach {
  kOwnKeys,  // only the keys, the usage or the deleted data of the caller's user
  kUsers,    // everything but the keys of the store's own account
  kStore,
};

api::Access::Key KeyOf(const s3::iam::Principal& principal);

// PERMISSION_DENIED names what the method needs.
absl::Status Authorize(const Method& method, const Grant& grant);
absl::StatusOr<Reach> ReachOf(const Method& method, const Grant& grant);

// The part of a call's authorization that depends on its request. Pure.

// Empty if the request is not confined to one bucket.
std::string BucketOfRequest(const Message& request);

// PERMISSION_DENIED with `needs`, and with the Deny or the limit that forbids the action, if one does.
absl::Status ActionDenied(absl::string_view needs, const s3::iam::Decision& decision);

// PERMISSION_DENIED names what is missing. Requires: ReachOf returned Reach::kUsers.
absl::Status AuthorizeRequest(const Message& request, absl::string_view bucket, const Grant& grant);

}  // namespace ballast::admin
