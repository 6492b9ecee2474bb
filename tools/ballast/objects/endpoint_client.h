// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gateway/transfer/remote_store.h"
#include "tools/ballast/command.h"

namespace ballast::client {

// Operations on single objects through S3, as the command's options describe them. Keys are
// BUCKET/KEY. Results have only the fields that S3 exposes. Thread-safe.
//
// Errors: those of RemoteStore, but with Ballast's reason where a cluster would give one.
class EndpointClient {
 public:
  explicit EndpointClient(const Command& command);

  absl::StatusOr<v1::ObjectInfo> Stat(const std::string& key);
  // Finishes `sink` only after it has received the whole range of one object.
  absl::StatusOr<GetResult> Get(const std::string& key, Sink& sink, Progress& progress);
  // These two abort their multipart upload if they fail.
  absl::StatusOr<PutResult> Put(const std::string& key, Source& source, Progress& progress);
  absl::StatusOr<PutResult> Copy(const std::string& from, const std::string& to,
                                 Progress& progress);
  // Returns the id of the delete marker, if it added one.
  absl::StatusOr<std::optional<uint64_t>> Remove(const std::string& key);

  // A GET of a bucket, or of the list of buckets.
  absl::StatusOr<std::string> ReadListing(const std::string& bucket,
                                          s3::importer::QueryPairs query);

 private:
  using Request = s3::importer::StoreRequest;
  using Reply = absl::StatusOr<s3::importer::StoreReply>;
  // Sends a part with the given request, on a thread of its own, and returns its ETag.
  using SendPart = std::function<absl::StatusOr<std::string>(Request)>;
  // Returns null after the last part.
  using NextPart = std::function<absl::StatusOr<SendPart>()>;

  absl::StatusOr<Request> RequestFor(const std::string& key) const;
  Reply Head(const Request& request);
  // `before_attempt` may be null.
  Reply Write(const Request& request, const std::function<void()>& before_attempt = nullptr);
  Reply WriteRange(Request request, Source& source, uint64_t offset, uint64_t size_bytes,
                   Progress& progress);
  Reply WriteInParts(Request request, const NextPart& next);
  Reply FillUpload(const Request& upload, const NextPart& next);
  Reply CopyInParts(const Request& source, const s3::importer::Headers& described,
                    uint64_t size_bytes, Request copy, Progress& progress);

  const CliOptions& options_;
  const Cancellation& cancel_;
  s3::importer::RemoteStore store_;
};

}  // namespace ballast::client
