// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/channel.h>

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "tools/ballast/command.h"

namespace ballast::client {

// Transfers objects through the service Objects of any server that encrypts, and continues at another
// after a failure where that is safe. Thread-safe; the command outlives it.
class ObjectServiceClient {
 public:
  explicit ObjectServiceClient(Command& command) : command_(command) {}

  // The result has only the generation, the size and the CRC32C.
  absl::StatusOr<PutResult> Put(const std::string& key, Source& source, const PutOptions& put);
  // Reads this generation of an object.
  absl::StatusOr<GetResult> Get(const v1::ObjectInfo& object, Sink& sink, const GetOptions& get);

 private:
  absl::StatusOr<std::shared_ptr<grpc::Channel>> FindServer();
  // An attempt sets its second argument if it may be repeated.
  absl::Status Repeat(absl::FunctionRef<absl::Status(grpc::Channel&, bool&)> attempt);

  Command& command_;
  absl::Mutex mu_;
  std::shared_ptr<grpc::Channel> server_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::client
