// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/protocol/request.h"
#include "s3/auth/post_policy.h"

namespace ballast::s3 {

// An upload by a browser's form: POST to a bucket with multipart/form-data. The fields come first,
// are small and kept; the field `file` is the body; what follows it is ignored, as S3 does.
//
//   ASSIGN_OR_RETURN(auto form, FormUpload::Open(request));
//   ASSIGN_OR_RETURN(FormCaller caller,
//                    authenticator.AuthenticateForm(form->fields(), bucket, now));
//   store *form, which reads as the file, as form->Get("key")
class FormUpload : public BodyReader {
 public:
  // Reads up to the first byte of the file. kMalformedForm for anything else than such a form,
  // kEntityTooLarge if the fields have more than 64 KiB together. `request` must outlive the form.
  static absl::StatusOr<std::unique_ptr<FormUpload>> Open(const Request& request);
  // The same, reading from `body` instead of the request's. It is read to its end before the file
  // ends, so that it can verify its checksums.
  static absl::StatusOr<std::unique_ptr<FormUpload>> Open(const Request& request, BodyReader& body);

  // In the order sent, without the file. `${filename}` has been replaced.
  const std::vector<FormField>& fields() const { return fields_; }
  // The first field called `name` (lower case); empty if there is none.
  absl::string_view Get(absl::string_view name) const;

  // The file. kIncompleteBody if the form ends before it does.
  absl::StatusOr<size_t> Read(absl::Span<char> into) override;

 private:
  FormUpload(BodyReader& body, absl::string_view boundary);
  absl::Status ReadFields();
  // The headers of the next part: the name of its field in lower case; sets file_name_.
  absl::StatusOr<std::string> ReadPartHead();
  absl::StatusOr<std::string> ReadUntil(absl::string_view end);
  // More bytes behind those that buffer_ has; false at the end of the body.
  absl::StatusOr<bool> Fill();

  BodyReader& body_;
  const std::string delimiter_;  // CR LF, two dashes and the boundary: the end of each part
  std::string buffer_;           // read from body_ and not yet taken
  size_t fields_bytes_ = 0;
  std::string file_name_;
  std::vector<FormField> fields_;
  bool drains_ = false;
  bool ended_ = false;
};

}  // namespace ballast::s3
