// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/string_view.h"

namespace ballast::testing {

// "00000000  42 4c ..", 16 bytes a line: the form of worked examples in the files FORMATS.md.
std::string HexDump(absl::string_view bytes);

// The block "```<language> <name>" of a document, or a sentence that says why there is none. The
// path is from the top of the tree, where tests run.
std::string MarkedBlock(const std::string& document, absl::string_view language,
                        absl::string_view name);

// The block "```hex <name>", to be compared with a dump.
std::string HexExample(const std::string& document, absl::string_view name);

}  // namespace ballast::testing
