// SPDX-License-Identifier: Apache-2.0
#include "catalog/protocol/request.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/protocol/s3_error.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {

absl::StatusOr<std::string> ReadAll(BodyReader& reader, size_t bytes_max, size_t bytes_expected) {
  std::string all;
  all.reserve(std::min(bytes_expected, bytes_max) + KiB(16));
  while (true) {
    // One more than allowed, to see that there is more.
    const size_t had = all.size();
    all.resize(std::min(bytes_max + 1, had + KiB(16)));
    ASSIGN_OR_RETURN(const size_t got, reader.Read(absl::MakeSpan(&all[had], all.size() - had)));
    all.resize(had + got);
    if (got == 0) {
      return all;
    }
    if (all.size() > bytes_max) {
      return MakeError(kEntityTooLarge, absl::StrCat("more than ", bytes_max, " bytes"));
    }
  }
}

absl::StatusOr<std::string> ReadLine(BufferedReader& reader, size_t bytes_max) {
  std::string line;
  while (true) {
    ASSIGN_OR_RETURN(const absl::string_view next, reader.Peek());
    if (next.empty()) {
      return MakeError(kIncompleteBody, "the body ends within a line");
    }
    // Up to the first LF behind a CR; the CR may have come with the bytes before.
    for (size_t i = 0; i < next.size(); ++i) {
      const bool after_cr = i > 0 ? next[i - 1] == '\r' : absl::EndsWith(line, "\r");
      if (next[i] == '\n' && after_cr) {
        line.append(next.data(), i);
        line.pop_back();
        reader.Skip(i + 1);
        return line;
      }
      if (line.size() + i > bytes_max) {
        return MakeError(kInvalidRequest, "a line of the body's framing is too long");
      }
    }
    line.append(next.data(), next.size());
    reader.Skip(next.size());
  }
}

}  // namespace ballast::s3
