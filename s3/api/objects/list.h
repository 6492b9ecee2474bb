// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <pugixml.hpp>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "s3/api/call.h"

namespace ballast::s3 {

// MinIO's listing with `metadata=true`, on which `mc find --tags` and `--metadata` rely.

namespace param {
inline constexpr Parameter kListMetadata{"metadata", kQuery};
}  // namespace param

// The entries of a long response. They are kept as text, which takes a fraction of their tree's
// memory, and in pieces, which are never copied.
class ListedEntries {
 public:
  // Entries are sent in the order of their sections.
  enum class Section { kMain, kPrefixes };

  // A new element, which is valid until the next call of any method.
  pugi::xml_node Add(const char* name, Section section = Section::kMain);
  // Whether they have outgrown the memory that Fill was admitted with.
  bool IsFull();
  // Whether a listing that can be continued should end here. No page of 1,000 keys reaches this
  // length without their metadata.
  bool EndsPage();

  // Runs `list`, which stops adding once IsFull. In that case the request waits for more memory, and
  // `list` is run again without the entries.
  absl::Status Fill(Call& call, absl::FunctionRef<absl::Status()> list);
  // Sends `document` with the entries as the last children of `parent`, one of its elements.
  absl::Status Send(Call& call, const pugi::xml_document& document, pugi::xml_node parent);

 private:
  // Turns the newest element into text.
  void Flush();

  pugi::xml_document newest_;
  std::deque<std::string>* newest_section_ = nullptr;
  std::string printed_;
  std::deque<std::string> main_;
  std::deque<std::string> prefixes_;
  uint64_t bytes_ = 0;
  uint64_t bytes_max_ = UINT64_MAX;
};

}  // namespace ballast::s3
