// SPDX-License-Identifier: Apache-2.0
#include "s3/local_operations.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "catalog/buckets/bucket.h"
#include "client/master/writer_scope.h"
#include "common/base/status_macros.h"
#include "s3/api/access/permissions.h"
#include "s3/api/parameters.h"
#include "s3/operations.h"

namespace ballast::s3 {
namespace {

class LocalRequestBody final : public BufferedReader {
 public:
  explicit LocalRequestBody(absl::string_view text) : rest_(text) {}

  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    const size_t bytes = rest_.copy(into.data(), into.size());
    Skip(bytes);
    return bytes;
  }
  absl::StatusOr<absl::string_view> Peek() override { return rest_; }
  void Skip(size_t bytes) override { rest_.remove_prefix(bytes); }

 private:
  absl::string_view rest_;
};

class LocalResponseText final : public ResponseSink {
 public:
  absl::Status Write(absl::Span<const absl::string_view> pieces) override {
    for (const absl::string_view piece : pieces) absl::StrAppend(&text_, piece);
    return absl::OkStatus();
  }
  bool KeepsAlive() override { return true; }

  std::string Last(size_t bytes) const { return text_.substr(text_.size() - bytes); }

 private:
  std::string text_;
};

}  // namespace

absl::StatusOr<std::string> LocalOperations::Run(const iam::Principal& principal,
                                                 const Caller& caller, Request request,
                                                 const std::string& bucket_name,
                                                 const std::string& subresource,
                                                 const std::string& body) {
  RETURN_IF_ERROR(CheckBucketName(bucket_name));
  LocalRequestBody reader(body);
  request.content_length = body.size();
  request.body = &reader;
  const ObjectName name{bucket_name, ""};
  ASSIGN_OR_RETURN(const Query query, ParseQuery(subresource));
  ASSIGN_OR_RETURN(const Operation* const operation, Route(request, name, query));
  const iam::Action& action = *iam::FindAction(operation->action);
  if (const auto denial = iam::CheckKeyLimits(principal, action, bucket_name)) {
    return DenialOf(principal, *denial);
  }
  Bucket bucket;
  if (operation->name == "CreateBucket") {
    bucket.name = bucket_name;
    bucket.owner = std::string(iam::OwnerOfNewBucket(principal));
  } else {
    ASSIGN_OR_RETURN(bucket, buckets_.FindCurrent(bucket_name));
  }
  std::vector<HeaderField> headers(request.headers.begin(), request.headers.end());
  const std::string minimum = bucket.transition_minimum;
  if (request.method == "PUT" && subresource == "lifecycle" && !minimum.empty() &&
      !std::ranges::contains(headers, param::kTransitionMinimum.name, &HeaderField::name)) {
    headers.push_back({param::kTransitionMinimum.name, minimum});
    request.headers = headers;
  }
  ASSIGN_OR_RETURN(const Arguments arguments,
                   Arguments::Parse(operation->parameters, request, query, operation->subresource,
                                    /*lists=*/false));
  LocalResponseText sink;
  Response response(sink, {});
  Call call{.request = request,
            .arguments = arguments,
            .received = request,
            .subresource = operation->subresource,
            .action = action,
            .response = response,
            .name = name,
            .caller = caller,
            .principal = principal,
            .bucket = bucket,
            .begun_unix_ms = NowUnixMs(),
            .origin = "",
            .client = client_,
            .buckets = buckets_,
            .rights = rights_,
            .quotas = quotas_,
            .key_ring = key_ring_,
            .options = options_};
  // Without a key, the caller is the store itself, which no policy binds.
  if (!principal.is_store() || !caller.anonymous()) {
    RETURN_IF_ERROR(AuthorizeOperation(call, /*per_entry=*/false));
  }
  const client::WriterScope writer(WriterOfOperation(*operation, principal));
  RETURN_IF_ERROR(operation->handler(call));
  return sink.Last(response.sent_body_bytes());
}

}  // namespace ballast::s3
