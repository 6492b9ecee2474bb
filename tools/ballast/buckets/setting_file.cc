// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/buckets/setting_file.h"

#include <cstdint>
#include <pugixml.hpp>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/json_syntax.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/xml.h"
#include "tools/apply/yaml_tree.h"

namespace ballast::bucket_cli {
namespace {

using apply::Node;

// The items of any other list are repeated elements, named in the singular.
struct WrappedList {
  absl::string_view member;
  const char* element;
  const char* item;
};
constexpr WrappedList kWrappedLists[] = {{"TagSet", "TagSet", "Tag"},
                                         {"RoutingRules", "RoutingRules", "RoutingRule"},
                                         {"Grants", "AccessControlList", "Grant"}};

absl::Status ProblemInLine(int64_t line, absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat("line ", line, ": ", problem));
}

absl::Status FillElement(const Node& value, pugi::xml_node element);

absl::Status AddList(const Node::Entry& list, pugi::xml_node parent) {
  std::string name(absl::StripSuffix(list.key, "s"));
  for (const WrappedList& wrapped : kWrappedLists) {
    if (list.key != wrapped.member) continue;
    parent = parent.append_child(wrapped.element);
    name = wrapped.item;
  }
  for (const auto& item : list.value->items) {
    RETURN_IF_ERROR(FillElement(*item, parent.append_child(name.c_str())));
  }
  return absl::OkStatus();
}

absl::Status AddMember(const Node::Entry& member, pugi::xml_node parent) {
  if (member.key.empty() || !absl::c_all_of(member.key, absl::ascii_isalnum)) {
    return ProblemInLine(member.line, "a name consists of letters and digits, as in 'aws s3api'");
  }
  const absl::string_view within = parent.name();
  if (member.key == "Prefix" && member.value->kind != Node::Kind::kScalar) {
    return ProblemInLine(member.line, "a prefix is a string");
  }
  if (member.value->kind == Node::Kind::kList) {
    // It would vanish, and leave a rule that applies to all objects.
    if (member.value->items.empty() && (member.key == "Filter" || within == "Filter")) {
      return ProblemInLine(member.line, "a filter cannot be an empty list");
    }
    return AddList(member, parent);
  }
  // XML has these as an attribute and a header, and needs neither.
  if (within == "Grantee" && member.key == "Type") return absl::OkStatus();
  if (member.key == "TransitionDefaultMinimumObjectSize") return absl::OkStatus();
  const char* name = member.key.c_str();
  if (member.key == "QueueArn") name = "Queue";
  if (within == "Filter" && member.key == "Key") name = "S3Key";
  return FillElement(*member.value, parent.append_child(name));
}

absl::Status FillElement(const Node& value, pugi::xml_node element) {
  if (value.kind == Node::Kind::kNull || value.kind == Node::Kind::kList) {
    return ProblemInLine(value.line, "expected an object, a string, a number, true or false");
  }
  if (absl::StrContains(value.text, '\0')) {
    return ProblemInLine(value.line, "a string cannot contain the character U+0000");
  }
  if (value.kind == Node::Kind::kScalar) element.text().set(value.text.c_str());
  for (const Node::Entry& member : value.entries) RETURN_IF_ERROR(AddMember(member, element));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> DocumentOfFile(const Setting& setting, const std::string& text) {
  pugi::xml_document document;
  if (setting.root != nullptr && absl::StartsWith(absl::StripLeadingAsciiWhitespace(text), "<")) {
    const pugi::xml_parse_result parsed = document.load_string(text.c_str());
    if (parsed) return text;
    const std::string before = text.substr(0, static_cast<size_t>(parsed.offset));
    return ProblemInLine(absl::c_count(before, '\n') + 1,
                         absl::StrCat("invalid XML: ", parsed.description()));
  }
  if (FindJsonSyntaxError(text).has_value()) {
    return absl::InvalidArgumentError(InvalidJsonText("the file", text));
  }
  if (setting.root == nullptr) return text;
  const auto tree = apply::ParseYaml(text);
  if (!tree.ok()) return absl::InvalidArgumentError(absl::StrCat("line ", tree.status().message()));
  const Node* top = tree->get();
  // Some `aws s3api get-...` commands print the root's name too.
  if (top->entries.size() == 1 && top->entries[0].key == setting.root) {
    top = top->entries[0].value.get();
  }
  if (top->kind != Node::Kind::kMap) return ProblemInLine(top->line, "expected a JSON object");
  RETURN_IF_ERROR(FillElement(*top, s3::AddRoot(document, setting.root)));
  return s3::ToText(document);
}

}  // namespace ballast::bucket_cli
