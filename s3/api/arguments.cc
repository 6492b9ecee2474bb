// SPDX-License-Identifier: Apache-2.0
#include "s3/api/arguments.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/response.h"
#include "catalog/protocol/version_ids.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"
#include "s3/body/checksum.h"

namespace ballast::s3 {
namespace {

// Refused by operations that do not understand them, unless the value is "false": protection must not appear to be given.
constexpr absl::string_view kUnsupportedPrefixes[] = {
    "x-amz-server-side-encryption",
    "x-amz-copy-source-server-side-encryption",
    "x-amz-object-lock-",
    "x-amz-bucket-object-lock-",
};

// The sub-resources of the PUT and POST operations on which those could be taken for a promise.
constexpr absl::string_view kProtectingSubresources[] = {
    "", "encryption", "legal-hold", "object-lock", "retention", "uploads"};

// They restrict or redirect a write, which fails unless it understands them. Any other x-amz-* header is
// ignored, as by Amazon and MinIO.
constexpr absl::string_view kRestrictingPrefixes[] = {"x-amz-ballast-",  "x-amz-copy-source",
                                                      "x-amz-expected-", "x-amz-if-",
                                                      "x-amz-rename-",   "x-amz-write-offset-"};

// Not members of the family x-amz-checksum-*.
constexpr absl::string_view kChecksumOptions[] = {"x-amz-checksum-algorithm", "x-amz-checksum-mode",
                                                  "x-amz-checksum-type"};

// Standard headers that restrict a write. All other standard headers may be ignored.
constexpr absl::string_view kRestrictingHeaders[] = {"content-range",       "if-match",
                                                     "if-modified-since",   "if-none-match",
                                                     "if-unmodified-since", "range"};

// A write that ignored one of these, however it is spelled, would be another operation.
constexpr const Parameter* kSelectors[] = {&param::kListType, &param::kPartNumber,
                                           &param::kUploadId, &param::kVersionId};

// A listing that ignored the other version's cursor would repeat its first page forever.
constexpr const Parameter* kCursors[] = {&param::kMarker, &param::kStartAfter,
                                         &param::kContinuationToken};

bool StartsWithAnyOf(absl::string_view name, absl::Span<const absl::string_view> prefixes) {
  return absl::c_any_of(prefixes,
                        [&](absl::string_view one) { return absl::StartsWith(name, one); });
}

bool Names(absl::string_view pattern, absl::string_view name) {
  return pattern.back() == '-' ? absl::StartsWith(name, pattern) : pattern == name;
}

// The exact match, or else the family.
const Parameter* Match(const Parameters& understood, Parameter::Place place,
                       absl::string_view name) {
  const Parameter* found = nullptr;
  for (const Parameter* parameter : understood) {
    if (parameter->place != place || !Names(parameter->name, name)) continue;
    if (parameter->name == name) return parameter;
    found = parameter;
  }
  return found;
}

absl::Status NotUnderstood(const ErrorCode& code, absl::string_view name) {
  return MakeError(code, absl::StrCat("'", name, "' is not supported for this operation"));
}

absl::Status InvalidValue(absl::string_view name, absl::string_view problem,
                          const ErrorCode& code = kInvalidArgument) {
  return WithElement(MakeError(code, absl::StrCat(name, " ", problem)), "ArgumentName", name);
}

absl::Status CheckText(const Parameter& parameter, absl::string_view name, absl::string_view text) {
  if (!IsValidUtf8(text) || absl::StrContains(text, '\0')) {
    return InvalidValue(name, "must be valid UTF-8 without NUL");
  }
  const auto is_control = [](unsigned char c) { return absl::ascii_iscntrl(c) && c != '\t'; };
  if (parameter.place == Parameter::kHeader &&
      (!IsHeaderName(name) || absl::c_any_of(text, is_control))) {
    return InvalidValue(name, "is not valid as an HTTP header");
  }
  return absl::OkStatus();
}

// The value to use; absent if the parameter counts as not given.
absl::StatusOr<std::optional<absl::string_view>> CheckValue(const Parameter& parameter,
                                                            absl::string_view name,
                                                            absl::string_view text, bool writes) {
  if (text.empty() &&
      (parameter.type == Parameter::kChoice || parameter.type == Parameter::kVersion ||
       (parameter.place == Parameter::kQuery && parameter.type == Parameter::kNumber))) {
    return std::nullopt;
  }
  switch (parameter.type) {
    case Parameter::kBytes:
      return text;
    case Parameter::kNumber:
      if (uint64_t number = 0; absl::SimpleAtoi(text, &number)) return text;
      return InvalidValue(name, "must be a non-negative integer");
    case Parameter::kDate:
      if (ParseHttpDate(text).has_value()) return text;
      if (writes) return InvalidValue(name, "must be an HTTP date");
      return std::nullopt;
    case Parameter::kChoice:
      for (const absl::string_view choice : absl::StrSplit(parameter.choices, ' ')) {
        if (absl::EqualsIgnoreCase(choice, text)) return choice;
      }
      if (parameter.choices == "false")
        return InvalidValue(name, "is not supported", parameter.error);
      return InvalidValue(name, absl::StrCat("must be one of: ", parameter.choices),
                          parameter.error);
    case Parameter::kVersion:
      if (ReadVersionId(text).has_value()) return text;
      return InvalidValue(name, "is not the id of a version", parameter.error);
    case Parameter::kEtags:
      if (writes && text.empty()) return InvalidValue(name, "must not be empty");
      break;
    case Parameter::kText:
    case Parameter::kList:
      break;
  }
  RETURN_IF_ERROR(CheckText(parameter, name, text));
  return text;
}

// The AWS SDK for JavaScript presigns uploads with the checksum of an empty body, whatever is sent later.
bool IsPlaceholderChecksum(const Query& query, const QueryParameter& parameter) {
  const std::optional<ChecksumKind> kind = ChecksumKindOfHeader(parameter.name);
  return kind.has_value() && query.Has(param::kSdkChecksumAlgorithm.name) &&
         parameter.value == absl::Base64Escape(ComputeChecksum(*kind, ""));
}

// Headers that presigned URLs carry in their query.
bool MayBeInQuery(absl::string_view header, bool writes) {
  return absl::StartsWith(header, "x-amz-") ||
         (writes && (absl::StartsWith(header, "content-") || header == param::kCacheControl.name));
}

// For a write. Reads ignore every unknown parameter.
absl::Status CheckUnknownQuery(const QueryParameter& given, const Request& request,
                               absl::string_view subresource) {
  for (const Parameter* selector : kSelectors) {
    if (absl::EqualsIgnoreCase(given.name, selector->name)) {
      return NotUnderstood(kInvalidRequest, given.name);
    }
  }
  const bool names_operation = !subresource.empty() || request.method == "POST" ||
                               request.Find(param::kCopySource.name).has_value();
  if (names_operation) return absl::OkStatus();
  // A word without a value may be a sub-resource that S3 has gained, whose document must not replace the object.
  const bool is_word = !given.name.empty() && absl::c_all_of(given.name, [](char c) {
    return absl::ascii_isalpha(c) || c == '-';
  });
  const bool is_custom =
      absl::StartsWithIgnoreCase(given.name, "x-") || absl::StartsWith(given.name, "response-");
  return is_word && !is_custom && given.value.empty() ? NotUnderstood(kNotImplemented, given.name)
                                                      : absl::OkStatus();
}

// Whether a header that AddHeader would refuse cannot mislead the sender of this request.
bool IsIrrelevantHeader(const Parameters& understood, const Request& request,
                        absl::string_view subresource, const HeaderField& header) {
  if (header.name == "content-range") {
    const uint64_t size = request.content_length.value_or(0);
    return subresource == param::kUploadId.name ||
           header.value == absl::StrCat("bytes 0-", size - 1, "/", size);
  }
  if (!StartsWithAnyOf(header.name, kUnsupportedPrefixes) ||
      Match(understood, Parameter::kHeader, header.name) != nullptr) {
    return false;
  }
  if (request.method == "POST" && subresource == param::kUploadId.name) return false;
  return (request.method != "PUT" && request.method != "POST") ||
         !absl::c_linear_search(kProtectingSubresources, subresource);
}

}  // namespace

absl::StatusOr<Arguments> Arguments::Parse(const Parameters& understood, const Request& request,
                                           const Query& query, absl::string_view subresource,
                                           bool lists) {
  const bool writes = request.method != "GET" && request.method != "HEAD";
  Arguments arguments;
  for (const HeaderField& header : request.headers) {
    if (IsIrrelevantHeader(understood, request, subresource, header)) continue;
    RETURN_IF_ERROR(arguments.AddHeader(understood, header.name, header.value, writes));
  }
  for (const QueryParameter& given : query.parameters()) {
    if (const Parameter* const parameter = Match(understood, Parameter::kQuery, given.name)) {
      RETURN_IF_ERROR(arguments.Add(*parameter, given.name, given.value, writes));
      continue;
    }
    const std::string header = absl::AsciiStrToLower(given.name);
    if (MayBeInQuery(header, writes)) {
      if (IsPlaceholderChecksum(query, given) || request.Find(header) == given.value) continue;
      if (request.Find(header).has_value()) {
        return InvalidValue(header, "differs between the headers and the query");
      }
      if (IsIrrelevantHeader(understood, request, subresource, {header, given.value})) continue;
      RETURN_IF_ERROR(arguments.AddHeader(understood, header, given.value, writes));
    } else if (writes && given.name != subresource) {
      RETURN_IF_ERROR(CheckUnknownQuery(given, request, subresource));
    } else if (lists && subresource.empty() && !given.value.empty() &&
               absl::c_any_of(
                   kCursors, [&](const Parameter* cursor) { return cursor->name == given.name; })) {
      return NotUnderstood(kInvalidArgument, given.name);
    }
  }
  arguments.CollectHeaders();
  return arguments;
}

absl::StatusOr<Arguments> Arguments::ParseForm(const Parameters& understood,
                                               absl::Span<const FormField> fields) {
  Arguments arguments;
  for (const FormField& field : fields) {
    const Parameter* const parameter = Match(understood, Parameter::kField, field.name);
    const absl::string_view header = field.name == "acl" ? param::kAcl.name : field.name;
    RETURN_IF_ERROR(parameter != nullptr
                        ? arguments.Add(*parameter, field.name, field.value, /*writes=*/true)
                        : arguments.AddHeader(understood, header, field.value, /*writes=*/true));
  }
  arguments.CollectHeaders();
  return arguments;
}

absl::Status Arguments::AddHeader(const Parameters& understood, absl::string_view name,
                                  absl::string_view text, bool writes) {
  const Parameter* const parameter = Match(understood, Parameter::kHeader, name);
  if (parameter != nullptr && parameter->name == name) return Add(*parameter, name, text, writes);
  if (!absl::StartsWith(name, "x-amz-")) {
    return writes && absl::c_linear_search(kRestrictingHeaders, name)
               ? NotUnderstood(kNotImplemented, name)
               : absl::OkStatus();
  }
  if (absl::c_linear_search(kChecksumOptions, name)) return absl::OkStatus();
  if (parameter != nullptr) return Add(*parameter, name, text, writes);
  if (StartsWithAnyOf(name, kUnsupportedPrefixes)) {
    return absl::EqualsIgnoreCase(text, "false") ? absl::OkStatus()
                                                 : NotUnderstood(kNotImplemented, name);
  }
  return writes && StartsWithAnyOf(name, kRestrictingPrefixes)
             ? NotUnderstood(kNotImplemented, name)
             : absl::OkStatus();
}

absl::Status Arguments::Add(const Parameter& parameter, absl::string_view name,
                            absl::string_view text, bool writes) {
  const auto checked = CheckValue(parameter, name, text, writes);
  // A customer's key is never sent back.
  if (!checked.ok() && absl::EndsWith(name, "-key")) return checked.status();
  if (!checked.ok()) return WithElement(checked.status(), "ArgumentValue", text);
  const std::optional<absl::string_view> value = *checked;
  if (!value.has_value()) return absl::OkStatus();
  const auto earlier = absl::c_find_if(values_, [&](const Value& one) { return one.name == name; });
  if (earlier == values_.end()) {
    values_.push_back({&parameter, std::string(name), std::string(*value)});
  } else if (parameter.type == Parameter::kList || parameter.type == Parameter::kEtags) {
    absl::StrAppend(&earlier->text, ",", *value);
  } else if (earlier->text != *value) {
    return InvalidValue(name, "is given twice with different values");
  }
  return absl::OkStatus();
}

void Arguments::CollectHeaders() {
  for (const Value& value : values_) {
    if (value.parameter->place == Parameter::kHeader) headers_.push_back({value.name, value.text});
  }
}

const Arguments::Value* Arguments::Find(absl::string_view name) const {
  const auto found = absl::c_find_if(values_, [&](const Value& one) { return one.name == name; });
  return found == values_.end() ? nullptr : &*found;
}

absl::string_view Arguments::Text(const Parameter& parameter) const {
  const Value* const value = Find(parameter.name);
  return value == nullptr ? absl::string_view() : value->text;
}

absl::string_view Arguments::Member(const Parameter& family, absl::string_view suffix) const {
  for (const Value& value : values_) {
    if (value.parameter == &family &&
        absl::string_view(value.name).substr(family.name.size()) == suffix) {
      return value.text;
    }
  }
  return "";
}

std::optional<uint64_t> Arguments::Number(const Parameter& parameter) const {
  uint64_t number = 0;
  return absl::SimpleAtoi(Text(parameter), &number) ? std::optional(number) : std::nullopt;
}

std::optional<absl::Time> Arguments::Date(const Parameter& parameter) const {
  return ParseHttpDate(Text(parameter));
}

Request Arguments::AsHeadersOf(Request request) const {
  request.headers = headers_;
  return request;
}

}  // namespace ballast::s3
