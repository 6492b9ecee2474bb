// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "gateway/rpc/blocking_service.h"
#include "gateway/rpc/object_service.h"
#include "gateway/s3/router.h"
#include "protos/object_service.pb.h"

namespace ballast::gateway_rpc {

namespace wire = v1::objects;

// The S3 request that a call stands for.
struct S3Equivalent {
  std::vector<s3::HeaderField> headers = {};
  std::string query = "";
  s3::BufferedReader* body = nullptr;
  std::optional<uint64_t> body_bytes = 0;
  bool names_bucket = false;  // a signed call always does
};

// One call of the service Objects: who makes it, and its way through the S3 router.
class ObjectCall {
 public:
  ObjectCall(client::Client& client_in, s3::Router& router_in, BlockingCall& rpc_in,
             ObjectCallSummary& summary_in)
      : client(client_in), router(router_in), rpc(rpc_in), summary(summary_in) {}

  // Needs only the call's metadata, and must come first.
  absl::Status Authenticate();
  bool is_signed() const { return caller_.has_value(); }

  // Takes the request's key, prefix or bucket, which must be the signed one and not reserved.
  absl::Status SetSubject(const std::string& subject);
  const s3::ObjectName& name() const { return name_; }

  // Runs `handler` if the caller may perform the summary's operation on the subject.
  absl::Status Serve(S3Equivalent equivalent, std::function<absl::Status(s3::Call&)> handler);

  client::Client& client;
  s3::Router& router;
  BlockingCall& rpc;
  ObjectCallSummary& summary;
  s3::AdmissionTicket ticket{router.admission(), [this] { return rpc.cancel().cancelled(); }};

 private:
  std::optional<s3::Caller> caller_;
  s3::ObjectName name_;
};

absl::Status HandlePut(ObjectCall& call);
absl::Status HandleDelete(ObjectCall& call);
absl::Status HandleCreateBucket(ObjectCall& call);
absl::Status HandleGet(ObjectCall& call);
absl::Status HandleStat(ObjectCall& call);
absl::Status HandleList(ObjectCall& call);

}  // namespace ballast::gateway_rpc
