// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/tags.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/target.h"
#include "catalog/protocol/uri_coding.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"

namespace ballast::s3 {
namespace {

constexpr int kTagKeyCharactersMax = 128;
constexpr int kTagValueCharactersMax = 256;

bool IsTagText(absl::string_view text, int characters_max) {
  const auto starts_character = [](char c) { return (c & 0xC0) != 0x80; };
  return IsValidUtf8(text) && absl::c_none_of(text, absl::ascii_iscntrl) &&
         absl::c_count_if(text, starts_character) <= characters_max;
}

absl::Status AddTag(const std::string& key, const std::string& value, size_t count_max,
                    Tags& tags) {
  if (key.empty() || !IsTagText(key, kTagKeyCharactersMax)) {
    return MakeError(kInvalidTag, "a tag's key must have 1 to 128 printable characters");
  }
  if (absl::StartsWith(key, "aws:")) return MakeError(kInvalidTag, "the prefix aws: is reserved");
  if (!IsTagText(value, kTagValueCharactersMax)) {
    return MakeError(kInvalidTag, "a tag's value must have at most 256 printable characters");
  }
  if (!tags.emplace(key, value).second) {
    return MakeError(kInvalidTag, absl::StrCat("the tag '", key, "' is given twice"));
  }
  return tags.size() <= count_max
             ? absl::OkStatus()
             : WithCause(
                   MakeError(kInvalidTag, absl::StrCat("at most ", count_max, " tags are allowed")),
                   "too many tags");
}

}  // namespace

absl::StatusOr<Tags> ParseTagHeader(absl::string_view header) {
  const absl::StatusOr<Query> query = ParseQuery(header);
  if (!query.ok()) return MakeError(kInvalidArgument, "x-amz-tagging must be URL-encoded");
  Tags tags;
  for (const QueryParameter& tag : query->parameters()) {
    RETURN_IF_ERROR(AddTag(tag.name, tag.value, kObjectTagsMax, tags));
  }
  return tags;
}

absl::StatusOr<Tags> ParseTagSet(pugi::xml_node set, size_t count_max) {
  RETURN_IF_ERROR(CheckChildren(set, {"*Tag/"}));
  Tags tags;
  for (const pugi::xml_node tag : set.children("Tag")) {
    RETURN_IF_ERROR(CheckChildren(tag, {"Key", "Value"}));
    RETURN_IF_ERROR(AddTag(tag.child_value("Key"), tag.child_value("Value"), count_max, tags));
  }
  return tags;
}

absl::StatusOr<Tags> ParseTagging(pugi::xml_node root, size_t count_max) {
  RETURN_IF_ERROR(CheckChildren(root, {"TagSet/"}));
  if (!root.child("TagSet")) return MakeError(kMalformedXml, "Tagging has no TagSet");
  return ParseTagSet(root.child("TagSet"), count_max);
}

std::string EncodeTags(const Tags& tags) {
  return absl::StrJoin(tags, "&", [](std::string* out, const auto& tag) {
    absl::StrAppend(out, UriEncode(tag.first, Slash::kEncoded), "=",
                    UriEncode(tag.second, Slash::kEncoded));
  });
}

Tags DecodeTags(absl::string_view stored) {
  const auto decode = [](absl::string_view text) {
    return UriDecode(text, Plus::kIsSpace).value_or(std::string(text));
  };
  Tags tags;
  for (const absl::string_view tag : absl::StrSplit(stored, '&', absl::SkipEmpty())) {
    const std::pair<absl::string_view, absl::string_view> sides =
        absl::StrSplit(tag, absl::MaxSplits('=', 1));
    tags.emplace(decode(sides.first), decode(sides.second));
  }
  return tags;
}

std::string TaggingDocument(const Tags& tags) {
  pugi::xml_document document;
  pugi::xml_node set = AddRoot(document, "Tagging").append_child("TagSet");
  for (const auto& [key, value] : tags) {
    const pugi::xml_node tag = set.append_child("Tag");
    AddText(tag, "Key", key);
    AddText(tag, "Value", value);
  }
  return ToText(document);
}

}  // namespace ballast::s3
