// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

// Translates the documents of bucket settings. Pure.

namespace ballast::s3::importer {

struct Translation {
  std::string text;                  // empty: there is nothing to set
  std::vector<std::string> dropped;  // a sentence for each thing that `text` lacks
};

// `subresource` is "lifecycle", "policy" and so on. A document that only says "not configured"
// gives an empty text. One that cannot be parsed is passed on, for the destination to refuse.
Translation TranslateSetting(absl::string_view subresource, absl::string_view document);

// The canned ACL that grants the most without exceeding an AccessControlPolicy.
Translation TranslateAcl(absl::string_view document);

}  // namespace ballast::s3::importer
