// SPDX-License-Identifier: Apache-2.0
// Compiles only while every released header and declaration can be used as it was released.
#include <type_traits>

#include "tests/compatibility/generated/headers.txt"

#define TYPE(...) static_assert(std::is_void_v<std::void_t<__VA_ARGS__>>);
#define VALUE(...) TYPE(decltype(__VA_ARGS__))
#define TEMPLATE(...) \
  { using ::ballast::__VA_ARGS__; }

namespace ballast {

template <typename T>
T Arg();

void UseReleasedNames() {
#include "tests/compatibility/generated/declarations.txt"
}

}  // namespace ballast
