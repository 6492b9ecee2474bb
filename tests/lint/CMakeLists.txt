# Built on demand by clang_tidy.py; needs cmake/dev/lint_packages.txt.
add_library(skip_system_headers MODULE EXCLUDE_FROM_ALL skip_system_headers.cc)
target_include_directories(skip_system_headers SYSTEM PRIVATE /usr/lib/llvm-14/include)
set_target_properties(skip_system_headers PROPERTIES CXX_STANDARD 17)
