// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "admin/contract.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "catalog/protocol/s3_error.h"
#include "client/public/cancellation.h"
#include "s3/observe/request_record.h"
#include "s3/router.h"

namespace ballast::admin {

// Who makes a call, as its transport has verified it.
struct Requester {
  s3::RequestRecord::Origin origin = s3::RequestRecord::Origin::kAdminHttp;
  Grant grant;
  absl::Duration timeout = kTimeoutDefault;
  std::optional<absl::Duration> controller_timeout;  // absent: `timeout`
  // Asked now and then during a stream, which ends with its error. May be null.
  std::function<absl::Status()> recheck;
  bool is_brief = false;  // see Call
  // For the audit log.
  std::string request_id;
  std::string access_key_id;
  std::string account;
  std::string peer;
  std::string user_agent;

  static constexpr absl::Duration kTimeoutDefault = absl::Seconds(30);
};

// From the value of kTimeoutHeader, which may be empty.
absl::StatusOr<absl::Duration> ParseTimeout(absl::string_view milliseconds);

// A handler's UNAUTHENTICATED is about this server's own certificate, not the caller's. This makes it
// UNAVAILABLE, so that the caller tries another machine.
absl::Status BlameServer(const absl::Status& status);

// How a failure is named in HTTP responses and logs.
s3::S3Error HttpErrorOf(const absl::Status& status);

// The fields that any call has. The result refers to the arguments.
s3::RequestRecord RecordOf(const Requester& requester, absl::Duration elapsed,
                           const s3::S3Error& error);

// The admin service of one server, behind all its transports: it authorizes, runs and audits calls.
// Thread-safe; `client` and `router` outlive it.
class Service {
 public:
  // `controllers` are what `ballast --cluster` needs on this machine.
  Service(client::Client& client, std::vector<std::string> controllers, s3::Router& router)
      : client_(client), controllers_(std::move(controllers)), router_(router) {}

  // Blocks until the call has ended. `read` fills in the request, and is called only if the requester
  // may call the method. `cancel` may be null. OVERLOADED if too many calls are running.
  using ReadRequest = absl::FunctionRef<absl::Status(Message&)>;
  absl::Status Run(const Method& method, const Requester& requester, ReadRequest read,
                   client::Cancellation* cancel, Emit emit);

  // Writes a line to the audit log.
  void Audit(const Requester& requester, const std::string& operation, const std::string& detail,
             absl::Duration elapsed, const absl::Status& outcome,
             absl::string_view admin_method = "");

  // Cancels running and later calls.
  void Stop() { stop_.Cancel(); }

  s3::Router& router() { return router_; }

 private:
  absl::Status Execute(const Method& method, const Requester& requester, Reach reach,
                       const Message& request, client::Cancellation* cancel, Emit emit);

  client::Client& client_;
  const std::vector<std::string> controllers_;
  s3::Router& router_;
  client::Cancellation stop_;
  // Separate, so that readers cannot keep an administrator out.
  std::atomic<int> reads_ = 0;
  std::atomic<int> changes_ = 0;
};

// The admin service as JSON over HTTP (docs/reference/admin_api.md).

// What the principal may do with this request.
Grant GrantOf(const s3::iam::Principal& principal, const s3::Request& request);

// The fields that an HTTP request gives. The grant, the key and `recheck` are left to the caller.
Requester RequesterOf(const s3::Request& request, s3::RequestRecord::Origin origin,
                      std::string request_id);

// The same for the S3 port, with a new request id, which it adds to the response's headers.
Requester BeginHttpCall(Service& service, const s3::Request& request, s3::Response& response);

// INVALID_ARGUMENT above kRequestBytesMax.
absl::StatusOr<std::string> ReadRequestBody(const s3::Request& request);

// Runs a call with a JSON body, and sends its response or its stream. An error before the first byte
// is returned, for the caller to send; a later one ends the stream.
absl::Status ServeJsonCall(Service& service, const Method& method, const Requester& requester,
                           absl::string_view body, s3::Response& response);

// Responds to a request below /.ballast/admin/ on the S3 port. Unless `enabled`, it refuses all.
void HandleHttpRequest(Service& service, bool enabled, const s3::Request& request,
                       s3::Response& response);

// scripts/admin_schema.py generates it during the build.
absl::string_view OpenApiDocument();

// For Requester::recheck of the method `name`. It refers to `router` and `request`.
std::function<absl::Status()> RecheckOf(s3::Router& router, const s3::Request& request,
                                        const s3::Caller& caller, const std::string& name);

}  // namespace ballast::admin
