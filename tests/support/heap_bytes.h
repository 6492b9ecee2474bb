// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <malloc.h>

#include <cstddef>

namespace ballast {

// What the C library's allocator has handed out. It does not change under another allocator.
inline size_t HeapBytes() {
#if __GLIBC_PREREQ(2, 33)
  const auto use = mallinfo2();
#else
  const auto use = mallinfo();
#endif
  return static_cast<size_t>(use.uordblks) + static_cast<size_t>(use.hblkhd);
}

}  // namespace ballast
