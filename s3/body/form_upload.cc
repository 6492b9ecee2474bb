// SPDX-License-Identifier: Apache-2.0
#include "s3/body/form_upload.h"

#include <algorithm>
#include <utility>

#include "absl/memory/memory.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "catalog/protocol/s3_error.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

constexpr size_t kFieldsBytesMax = KiB(64);
constexpr size_t kReadBytes = KiB(16);

// VALUE of `; NAME=VALUE` or `; NAME="VALUE"` in a header.
std::string Parameter(absl::string_view header, absl::string_view name) {
  while (true) {
    const size_t semicolon = header.find(';');
    if (semicolon == header.npos) {
      return "";
    }
    header = absl::StripLeadingAsciiWhitespace(header.substr(semicolon + 1));
    const size_t equals = header.find('=');
    if (equals == header.npos || !absl::EqualsIgnoreCase(header.substr(0, equals), name)) {
      continue;
    }
    header.remove_prefix(equals + 1);
    const char end = absl::ConsumePrefix(&header, "\"") ? '"' : ';';
    return std::string(header.substr(0, header.find(end)));
  }
}

}  // namespace

FormUpload::FormUpload(BodyReader& body, absl::string_view boundary)
    : body_(body), delimiter_(absl::StrCat("\r\n--", boundary)), buffer_("\r\n") {}

absl::StatusOr<std::unique_ptr<FormUpload>> FormUpload::Open(const Request& request) {
  ASSIGN_OR_RETURN(auto form, Open(request, *request.body));
  form->drains_ = false;
  return form;
}

absl::StatusOr<std::unique_ptr<FormUpload>> FormUpload::Open(const Request& request,
                                                             BodyReader& body) {
  const absl::string_view type = request.Get("content-type");
  const std::string boundary = Parameter(type, "boundary");
  if (!absl::StartsWithIgnoreCase(type, "multipart/form-data") || boundary.empty()) {
    return WithCause(
        MakeError(kMalformedForm, "a form must be multipart/form-data with a boundary"), "no form");
  }
  auto form = absl::WrapUnique(new FormUpload(body, boundary));
  form->drains_ = true;
  RETURN_IF_ERROR(form->ReadFields());
  return form;
}

absl::string_view FormUpload::Get(absl::string_view name) const {
  for (const FormField& field : fields_) {
    if (field.name == name) {
      return field.value;
    }
  }
  return "";
}

absl::Status FormUpload::ReadFields() {
  RETURN_IF_ERROR(ReadUntil(delimiter_).status());  // what is before the first part means nothing
  while (true) {
    ASSIGN_OR_RETURN(std::string name, ReadPartHead());
    if (name == "file") {
      break;
    }
    ASSIGN_OR_RETURN(std::string value, ReadUntil(delimiter_));
    fields_.push_back({std::move(name), std::move(value)});
  }
  constexpr absl::string_view kVariable = "${filename}";
  for (FormField& field : fields_) {
    for (size_t at = field.value.find(kVariable.data()); at != field.value.npos;
         at = field.value.find(kVariable.data(), at + kVariable.size())) {
      fields_bytes_ += file_name_.size();
    }
    if (fields_bytes_ > 2 * kFieldsBytesMax) {
      return MakeError(kEntityTooLarge, "the fields are too long after ${filename} is replaced");
    }
    absl::StrReplaceAll({{kVariable, file_name_}}, &field.value);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> FormUpload::ReadPartHead() {
  ASSIGN_OR_RETURN(const std::string rest_of_delimiter, ReadUntil("\r\n"));
  if (absl::StartsWith(rest_of_delimiter, "--")) {
    return MakeError(kMalformedForm, "the form has no field `file`");
  }
  std::string name;
  while (true) {
    ASSIGN_OR_RETURN(const std::string line, ReadUntil("\r\n"));
    if (line.empty()) {
      break;
    }
    if (absl::StartsWithIgnoreCase(line, "content-disposition:")) {
      name = absl::AsciiStrToLower(Parameter(line, "name"));
      // Some browsers once sent the whole path.
      const std::string path = Parameter(line, "filename");
      file_name_ = path.substr(path.find_last_of("/\\") + 1);
    }
  }
  if (name.empty()) {
    return MakeError(kMalformedForm, "a part of the form has no name");
  }
  return name;
}

absl::StatusOr<std::string> FormUpload::ReadUntil(absl::string_view end) {
  size_t from = 0;
  size_t found = 0;
  while ((found = buffer_.find(end.data(), from, end.size())) == buffer_.npos) {
    from = buffer_.size() - std::min(buffer_.size(), end.size() - 1);
    if (fields_bytes_ + buffer_.size() > kFieldsBytesMax + kReadBytes) {
      return MakeError(kEntityTooLarge, "the fields before the file are too long");
    }
    ASSIGN_OR_RETURN(const bool more, Fill());
    if (!more) {
      return MakeError(kMalformedForm, "the form ends before its file");
    }
  }
  std::string text = buffer_.substr(0, found);
  buffer_.erase(0, found + end.size());
  fields_bytes_ += found + end.size();
  if (fields_bytes_ > kFieldsBytesMax) {
    return MakeError(kEntityTooLarge, "the fields before the file are too long");
  }
  return text;
}

absl::StatusOr<bool> FormUpload::Fill() {
  const size_t had = buffer_.size();
  buffer_.resize(had + kReadBytes);
  ASSIGN_OR_RETURN(const size_t got, body_.Read(absl::MakeSpan(&buffer_[had], kReadBytes)));
  buffer_.resize(had + got);
  return got > 0;
}

absl::StatusOr<size_t> FormUpload::Read(absl::Span<char> into) {
  while (!ended_) {
    // All but what may be the beginning of a delimiter.
    const size_t end = buffer_.find(delimiter_);
    const size_t ready = end != buffer_.npos
                             ? end
                             : buffer_.size() - std::min(buffer_.size(), delimiter_.size() - 1);
    if (ready > 0) {
      const size_t taken = buffer_.copy(into.data(), std::min(ready, into.size()));
      buffer_.erase(0, taken);
      return taken;
    }
    if (end == 0) {
      for (bool more = drains_; more;) {
        buffer_.clear();
        ASSIGN_OR_RETURN(more, Fill());
      }
      ended_ = true;
      break;
    }
    ASSIGN_OR_RETURN(const bool more, Fill());
    if (!more) {
      return MakeError(kIncompleteBody, "the form ends within the file");
    }
  }
  return 0;
}

}  // namespace ballast::s3
