// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "admin/contract.h"
#include "catalog/protocol/response.h"
#include "client/client.h"
#include "client/master/metadata_client.h"
#include "client/public/cancellation.h"
#include "common/base/status_macros.h"
#include "google/protobuf/message.h"
#include "programs/ballast/cli_options.h"
#include "replication/transfer/remote_store.h"

namespace ballast::client {

class ObjectPath;

// A way to the admin service.
class AdminClient {
 public:
  virtual ~AdminClient() = default;
  // Calls the method that takes `request`, and repeats that where it is safe.
  virtual absl::Status Invoke(const admin::Message& request, admin::Emit emit) = 0;
};

struct StoredKey {
  std::string key;
  std::optional<v1::AsOf> as_of = std::nullopt;
};

// One invocation. Unless it is offline, it has `admin`, and either `client` or `endpoint`.
struct Command {
  const CliOptions& options;
  Cancellation& cancel;
  std::shared_ptr<Client> client;
  // Questions to a single server: health_check.h. They need no client.
  absl::Status (*check_health)(const std::string& address, absl::Duration timeout) = nullptr;
  bool (*lacks_room)(const std::string& address, absl::Duration timeout) = nullptr;
  bool failed = false;  // something went wrong and has been said already
  std::shared_ptr<AdminClient> admin = nullptr;
  std::shared_ptr<const s3::importer::StoreOptions> endpoint = nullptr;
  std::map<std::string, StoredKey> views = {};  // that arguments name, each with its source bucket
  std::string cache_directory = "";             // empty: none
  std::optional<int> exit_code = std::nullopt;  // instead of the usual ones
  std::shared_ptr<ObjectPath> objects = nullptr;  // set with `client` or `endpoint`

  bool notes_wanted() const;
  // A note, unless the output is quiet or JSON.
  void Inform(absl::string_view text) const;
  CallControl control() const { return {&cancel, std::nullopt}; }

  // Calls a method with one response, and prints that response's warnings.
  template <typename Response>
  absl::StatusOr<Response> Call(const admin::Message& request) {
    Response response;
    RETURN_IF_ERROR(CallInto(request, response));
    return response;
  }

  // Calls a method with a stream of responses.
  template <typename Response>
  absl::Status Follow(const admin::Message& request,
                      absl::FunctionRef<absl::Status(const Response&)> each) {
    CheckResponseType(request, Response::default_instance());
    return admin->Invoke(request, [each](const admin::Message& response) {
      return each(static_cast<const Response&>(response));
    });
  }

  absl::StatusOr<api::Bucket> GetBucket(const std::string& name);
  // Calls a method, and prints its response as PrintEither does.
  absl::Status CallAndPrint(const admin::Message& request, const std::string& text = "");
  // CallInto as a function. Null without `admin`.
  std::function<absl::Status(const admin::Message&, admin::Message&)> Caller();

  absl::Status CallInto(const admin::Message& request, admin::Message& response);
  static void CheckResponseType(const admin::Message& request, const admin::Message& response);
};

// A request that has only its first field, which names its subject.
template <typename Request>
Request RequestFor(const std::string& subject) {
  Request request;
  request.GetReflection()->SetString(&request, Request::descriptor()->field(0), subject);
  return request;
}

// Replaces the text of an interrupt.
absl::Status IfInterrupted(const absl::Status& status, absl::string_view text);

// To standard output, byte for byte.
absl::Status PrintBytes(absl::string_view bytes);
// Text or JSON, lines of it, to standard output. What a terminal would obey (printable.h) is
// escaped, wherever it came from; what may hold a line feed that is not meant is escaped by the
// caller.
absl::Status Print(absl::string_view text);
// The same, to standard error. "ballast: " is put in front of a note.
void Complain(absl::string_view text);
void Note(absl::string_view text);
// At an endpoint, removes the fields that S3 does not expose. Its listings also lack the metadata.
std::string Exposed(const Command& command, const std::string& json, bool is_listed = false);
// `json` if that is wanted, as a line, else `text`. Of a message: admin::CommandJson.
absl::Status PrintEither(const Command& command, const std::string& json, const std::string& text);
absl::Status PrintEither(const Command& command, const google::protobuf::Message& json,
                         const std::string& text);

// Does what one invocation asks for: results to standard output, notes and errors to standard
// error. Returns the exit status: 0 done, 1 failed, 130 interrupted by `cancel`.
int RunCommand(const CliParse& parse, Cancellation& cancel);

}  // namespace ballast::client
