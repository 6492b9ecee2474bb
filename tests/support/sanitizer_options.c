// SPDX-License-Identifier: Apache-2.0
// Linked into the programs of the preset asan-programs, which tests start with an empty environment.

#ifndef BALLAST_REPORTS  // the directory; other presets only lint this file
#define BALLAST_REPORTS "."
#endif

const char* __asan_default_options(void) {
  return "log_exe_name=1:log_path='" BALLAST_REPORTS "/address'";
}

const char* __ubsan_default_options(void) {
  return "print_stacktrace=1:log_path='" BALLAST_REPORTS "/undefined'";
}
