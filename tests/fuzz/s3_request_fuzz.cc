// SPDX-License-Identifier: Apache-2.0
// Any bytes as a request to the S3 endpoint: head, names, signatures, and the body both as what is
// to be stored and as a form. The result must not depend on the pieces in which the bytes come.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/protocol/s3_error.h"
#include "catalog/protocol/target.h"
#include "common/base/check.h"
#include "s3/auth/authenticator.h"
#include "s3/body/form_upload.h"
#include "s3/body/payload.h"
#include "tests/unit/s3/wire_request.h"

namespace ballast::s3 {
namespace {

std::string NameOf(const absl::Status& status) {
  const std::string name = ErrorOf(status).name;
  CHECK(name != "InternalError") << status;
  return name;
}

std::string Receive(absl::StatusOr<std::unique_ptr<BodyReader>> reader) {
  if (!reader.ok()) {
    return NameOf(reader.status());
  }
  const auto text = ReadAll(**reader, 1 << 20);
  return text.ok() ? *text : NameOf(text.status());
}

std::string Understand(absl::string_view bytes, size_t step) {
  RequestHead head(4096);
  size_t begin = 0;
  for (size_t end = 0; !head.complete();) {
    if (head.refusal() != 0 || end == bytes.size()) {
      return "no request";  // what is wrong with a head may show before or only at its end
    }
    end = end + std::min(step, bytes.size() - end);
    begin += head.Parse(bytes.substr(begin, end - begin));
  }
  StringReader connection(std::string(bytes.substr(begin)), step);
  MessageBody body(head, connection, [] { return absl::OkStatus(); });
  const Request request{head.method(), head.target(),         head.headers(), "",
                        false,         head.content_length(), &body};

  const RawTarget target = SplitTarget(request.target);
  const auto name = ParseObjectName(target.path, request.Get("host"), {"localhost"});
  std::string result = name.ok() ? name->bucket + "/" + name->key : NameOf(name.status());
  ParseQuery(target.query).IgnoreError();
  ParseCopySource(request.Get("x-amz-copy-source")).IgnoreError();

  Authenticator authenticator({.allow_v2 = true, .domains = {"localhost"}},
                              Authenticator::KeyStore{[](absl::string_view, absl::string_view) {
                                return std::string("secret");
                              }});
  const absl::Time then = absl::FromUnixSeconds(1369353600);  // 2013-05-24
  auto caller = authenticator.Authenticate(request, then);
  absl::StrAppend(&result, caller.ok() ? caller->access_key_id : NameOf(caller.status()));
  if (!caller.ok()) {
    caller = Caller{"k", "r", ChunkSigning{"key", "time", "scope", "signature"}};
  }
  if (!absl::StartsWith(request.Get("content-type"), "multipart/")) {
    auto payload = Payload::Open(request, *caller);
    if (payload.ok()) (*payload)->Need(ChecksumKind::kCrc64Nvme);
    return result + Receive(std::move(payload));
  }
  auto form = FormUpload::Open(request);
  if (form.ok()) {
    const auto signer = authenticator.AuthenticateForm((*form)->fields(), "b", then);
    absl::StrAppend(&result, signer.ok() ? "" : NameOf(signer.status()));
  }
  return result + Receive(std::move(form));
}

}  // namespace
}  // namespace ballast::s3

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const absl::string_view bytes(reinterpret_cast<const char*>(data), size);
  const std::string whole = ballast::s3::Understand(bytes, size);
  CHECK_EQ(whole, ballast::s3::Understand(bytes, 1));
  CHECK_EQ(whole, ballast::s3::Understand(bytes, 7));
  return 0;
}
