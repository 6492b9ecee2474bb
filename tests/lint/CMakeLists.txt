# Built on demand by clang_tidy.py; needs scripts/packages/lint.txt.
add_library(skip_system_headers MODULE EXCLUDE_FROM_ALL skip_system_headers.cc)
file(REAL_PATH ${CMAKE_CXX_COMPILER} compiler)
cmake_path(SET llvm_headers NORMALIZE ${compiler}/../../include)
target_include_directories(skip_system_headers SYSTEM PRIVATE ${llvm_headers})
