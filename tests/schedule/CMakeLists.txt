# ctest reads this directory last, so hints.cmake can name the tests of all others.
set_property(DIRECTORY PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_SOURCE_DIR}/hints.cmake)
