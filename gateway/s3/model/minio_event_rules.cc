// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/minio_event_rules.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "gateway/s3/model/event_targets.h"
#include "gateway/s3/model/notification_rules.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

std::string DescribeEventRule(pugi::xml_node rule) {
  std::string text = TextOf(rule, "Queue") + TextOf(rule, "Topic") + TextOf(rule, "CloudFunction");
  for (const pugi::xml_node event : rule.children("Event"))
    absl::StrAppend(&text, " ", event.child_value());
  for (const pugi::xml_node filter : rule.child("Filter").child("S3Key").children("FilterRule"))
    absl::StrAppend(&text, " ", TextOf(filter, "Name"), "=", filter.child_value("Value"));
  return text.empty() ? rule.name() : text;
}

// MinIO matches the pattern PREFIX*SUFFIX, in which a further * beside that one changes nothing.
void RemoveRedundantWildcards(pugi::xml_node rule) {
  for (const pugi::xml_node filter : rule.child("Filter").child("S3Key").children("FilterRule")) {
    const absl::string_view value = filter.child_value("Value");
    const std::string plain(TextOf(filter, "Name") == "prefix" ? absl::StripSuffix(value, "*")
                                                               : absl::StripPrefix(value, "*"));
    filter.child("Value").text().set(plain.c_str());
  }
}

}  // namespace

AdoptedEventRules AdoptEventRules(absl::string_view xml) {
  pugi::xml_document source;
  const auto rules = ParseRoot(source, xml, "NotificationConfiguration");
  if (!rules.ok()) return {"", {std::string(rules.status().message())}};
  AdoptedEventRules adopted;
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "NotificationConfiguration");
  for (const pugi::xml_node original : rules->children()) {
    if (original.type() != pugi::node_element) continue;
    pugi::xml_node rule = root.append_copy(original);
    RemoveRedundantWildcards(rule);
    std::vector<std::string> unknown;
    for (pugi::xml_node next = rule.child("Event"); !next.empty();) {
      const pugi::xml_node event = next;
      next = event.next_sibling("Event");
      if (EventTypesNamed(event.child_value()) != 0) continue;
      unknown.emplace_back(event.child_value());
      rule.remove_child(event);
    }
    const std::string text = ToText(document);
    const absl::Status valid = LoadNotifications(text, kAllEventTypes).status();
    if (valid.ok()) {
      adopted.document = text;
    } else {
      root.remove_child(rule);
    }
    if (valid.ok() && unknown.empty()) continue;
    adopted.dropped.push_back(
        valid.ok() ? absl::StrCat(TextOf(original, "Queue"), " ", absl::StrJoin(unknown, " "),
                                  " (Ballast has no such event)")
                   : absl::StrCat(DescribeEventRule(original), " (", valid.message(), ")"));
  }
  return adopted;
}

std::vector<std::string> RemoveBrokerRules(
    std::string& xml, absl::FunctionRef<bool(const std::string& entry)> is_gone) {
  pugi::xml_document source;
  const auto rules = ParseRoot(source, xml, "NotificationConfiguration");
  if (!rules.ok()) return {};
  std::vector<std::string> removed;
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "NotificationConfiguration");
  for (const pugi::xml_node rule : rules->children("QueueConfiguration")) {
    const std::string target = ParseEventTargetArn(TextOf(rule, "Queue")).value_or("");
    if (IsBrokerTarget(target) && is_gone(EntryOfEventTarget(target))) {
      removed.push_back(DescribeEventRule(rule));
    } else {
      root.append_copy(rule);
    }
  }
  if (!removed.empty()) xml = ToText(document);
  return removed;
}

std::string DescribeEventRules(absl::string_view xml) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  std::string text;
  for (const pugi::xml_node rule : document.document_element().children())
    absl::StrAppend(&text, text.empty() ? "" : "; ", DescribeEventRule(rule));
  return text;
}

}  // namespace ballast::s3
