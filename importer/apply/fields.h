// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace ballast::apply {

// YAML, and so JSON, as a tree that knows its lines. Pure.

// Scalars keep their text: `0123`, `1e10` and `no` are not converted.
struct Node {
  enum class Kind { kNull, kScalar, kList, kMap };
  struct Entry {
    std::string key;
    int line = 0;
    std::shared_ptr<const Node> value;
  };

  Kind kind = Kind::kNull;
  int line = 1;
  std::string text;
  std::vector<std::shared_ptr<const Node>> items;
  std::vector<Entry> entries;  // in order, with repeated keys; `<<` has been merged
};

// Reads one document of UTF-8 text with LF line ends.
//   INVALID_ARGUMENT  "LINE: problem"; it never quotes the text
absl::StatusOr<std::shared_ptr<const Node>> ParseYaml(absl::string_view text);

// Typed values from the tree of a file. A bad value is noted as a problem and reads as absent, so that
// one run reports all problems.

// "FILE:LINE: text" in one printable line.
std::string Located(absl::string_view path, int line, absl::string_view text);

class Problems {
 public:
  explicit Problems(std::string path) : path_(std::move(path)) {}

  const std::string& path() const { return path_; }
  size_t count() const { return count_; }
  void Add(int line, absl::string_view text);
  // Whether there are so many that reading should end.
  bool AreTooMany() const;
  // Adds the message of `status`, unless that is OK. Returns whether it is.
  bool Check(int line, absl::string_view subject, const absl::Status& status);
  // INVALID_ARGUMENT with the first problems, one in each line; OK if there are none.
  absl::Status ToStatus() const;

  // If set, the variable of a secret may be missing. Its name is then added here.
  std::optional<std::vector<std::string>> unset_variables;

 private:
  const std::string path_;
  std::multimap<int, std::string> lines_;  // those that are shown
  size_t count_ = 0;
};

// The fields of a map. Their names match in any letter case, and with or without `_` and `-`.
// `node` and `problems` outlive it.
class Fields {
 public:
  using Names = absl::Span<const absl::string_view>;

  // Notes unknown and repeated fields. `what` is "a bucket" and so on.
  Fields(const Node& node, absl::string_view what, Names known, Problems& problems);

  Problems& problems() const { return problems_; }
  int line() const { return node_.line; }
  // That of the map if the field is absent.
  int LineOf(absl::string_view name) const;
  void Refuse(absl::string_view name, absl::string_view problem) const;

  // Null if it is absent.
  const Node* Find(absl::string_view name) const;
  // The one of these fields that is present; empty if none is.
  absl::string_view OneOf(Names names) const;

  std::optional<std::string> Text(absl::string_view name) const;
  // Empty after a problem.
  std::string RequiredText(absl::string_view name) const;
  std::optional<bool> Flag(absl::string_view name) const;
  // The one of `choices`, which are in lower case. "true" and "false" stand for all their spellings.
  std::optional<std::string> Keyword(absl::string_view name, Names choices) const;
  // A list, or one text with commas.
  std::optional<std::vector<std::string>> Texts(absl::string_view name) const;
  std::optional<std::map<std::string, std::string>> TextMap(absl::string_view name) const;
  std::optional<std::vector<const Node*>> List(absl::string_view name) const;

  // The content of the file that the field names, relative to the file that is being read.
  std::optional<std::string> FileText(absl::string_view name) const;
  // From FIELD, FIELD_env or FIELD_file.
  std::optional<std::string> Secret(const std::string& field = "secret") const;
  // JSON from `policy` or `policy_file`; empty for `policy: none`.
  std::optional<std::string> Policy() const;

 private:
  std::optional<std::string> TextOf(absl::string_view name, const Node& value) const;

  const Node& node_;
  Problems& problems_;
  std::map<absl::string_view, const Node::Entry*> found_;
};

}  // namespace ballast::apply
