// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/s3/api/call.h"
#include "gateway/s3/api/encryption.h"
#include "gateway/s3/api/parameters.h"
#include "gateway/s3/operations.h"
#include "tools/apply/store.h"

namespace ballast::apply {
namespace {

class TextBody final : public s3::BufferedReader {
 public:
  explicit TextBody(absl::string_view text) : rest_(text) {}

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

class TextResponse final : public s3::ResponseSink {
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

s3::EndpointOptions OptionsWith(const std::string& encryption_key_file) {
  s3::EndpointOptions options;
  options.encryption_key_file = encryption_key_file;
  return options;
}

class LocalBuckets final : public BucketApi {
 public:
  LocalBuckets(client::Client& client, const std::string& encryption_key_file)
      : client_(client),
        options_(OptionsWith(encryption_key_file)),
        buckets_(client),
        rights_(client),
        quotas_(client),
        encryption_(options_, client) {
    principal_.account = s3::iam::kStoreAccount;
  }

  absl::StatusOr<std::string> Send(const std::string& method, const std::string& bucket_name,
                                   const std::string& subresource,
                                   const std::string& body) override {
    TextBody reader(body);
    s3::Request request;
    request.method = method;
    request.content_length = body.size();
    request.body = &reader;
    const s3::ObjectName name{bucket_name, ""};
    ASSIGN_OR_RETURN(const s3::Query query, s3::ParseQuery(subresource));
    ASSIGN_OR_RETURN(const s3::Operation* const operation, s3::Route(request, name, query));
    s3::Bucket bucket;
    if (operation->name != "CreateBucket") {
      ASSIGN_OR_RETURN(bucket, buckets_.FindCurrent(bucket_name));
    }
    TextResponse sink;
    s3::Response response(sink, {});
    const s3::HeaderField scope[] = {{s3::param::kPolicyScope.name, "all"}};
    s3::Arguments arguments;
    if (operation->name == "PutBucketPolicy") {
      request.headers = scope;
      ASSIGN_OR_RETURN(arguments, s3::Arguments::Parse(operation->parameters, request, query,
                                                       operation->subresource, /*lists=*/false));
    }
    const s3::Caller caller;
    s3::Call call{.request = request,
                  .arguments = arguments,
                  .received = request,
                  .subresource = operation->subresource,
                  .action = *s3::iam::FindAction(operation->action),
                  .response = response,
                  .name = name,
                  .caller = caller,
                  .principal = principal_,
                  .bucket = bucket,
                  .begun_unix_ms = s3::NowUnixMs(),
                  .origin = "",
                  .client = client_,
                  .buckets = buckets_,
                  .rights = rights_,
                  .quotas = quotas_,
                  .encryption = encryption_,
                  .options = options_};
    RETURN_IF_ERROR(operation->handler(call));
    return sink.Last(response.sent_body_bytes());
  }

  absl::Status CheckEncryption() override {
    ASSIGN_OR_RETURN(const auto ring, encryption_.ring().Describe());
    if (ring.has_value()) return encryption_.ring().CheckOpens(*ring);
    return options_.encryption_key_file.empty()
               ? absl::OkStatus()
               : s3::ReadKeyFile(options_.encryption_key_file).status();
  }

 private:
  client::Client& client_;
  const s3::EndpointOptions options_;
  s3::iam::Principal principal_;
  s3::Buckets buckets_;
  s3::Rights rights_;
  s3::Quotas quotas_;
  s3::Encryption encryption_;
};

}  // namespace

std::unique_ptr<BucketApi> MakeLocalBuckets(client::Client& client,
                                            const std::string& encryption_key_file) {
  return std::make_unique<LocalBuckets>(client, encryption_key_file);
}

}  // namespace ballast::apply
