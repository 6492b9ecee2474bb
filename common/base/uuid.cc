// SPDX-License-Identifier: Apache-2.0
#include "common/base/uuid.h"

#include <sys/random.h>
#include <uuid/uuid.h>

#include "common/base/check.h"

namespace ballast {

std::string MakeUuid() {
  uuid_t id;
  uuid_generate_random(id);
  char text[UUID_STR_LEN];
  uuid_unparse_lower(id, text);
  return text;
}

uint64_t MakeSeed() {
  uint64_t seed = 0;
  CHECK_EQ(getrandom(&seed, sizeof(seed), 0), static_cast<ssize_t>(sizeof(seed)));
  return seed;
}

bool IsUuid(absl::string_view text) {
  uuid_t id;
  return uuid_parse_range(text.data(), text.data() + text.size(), id) == 0 &&
         text.find_first_of("ABCDEF") == text.npos;
}

}  // namespace ballast
