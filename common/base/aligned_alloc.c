// SPDX-License-Identifier: Apache-2.0
// For a jemalloc that replaces free() but not aligned_alloc(), and would crash on the C library's blocks.
#include <malloc.h>
#include <stdlib.h>

void* aligned_alloc(size_t alignment, size_t size) { return memalign(alignment, size); }
