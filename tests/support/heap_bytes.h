// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <malloc.h>

#include <cstddef>

// Null unless the program has the heap of a sanitizer.
extern "C" [[gnu::weak]] size_t __sanitizer_get_current_allocated_bytes();

namespace ballast {

// What the allocator of the C library or of a sanitizer has handed out.
inline size_t HeapBytes() {
  if (__sanitizer_get_current_allocated_bytes != nullptr) {
    return __sanitizer_get_current_allocated_bytes();
  }
#if __GLIBC_PREREQ(2, 33)
  const auto use = mallinfo2();
#else
  const auto use = mallinfo();
#endif
  return static_cast<size_t>(use.uordblks) + static_cast<size_t>(use.hblkhd);
}

}  // namespace ballast
