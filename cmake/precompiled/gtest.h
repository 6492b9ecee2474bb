// SPDX-License-Identifier: Apache-2.0
// GoogleTest (cmake/precompiled.cmake).
#pragma once

#define GTEST_HAS_PTHREAD 1  // as its package tells the compiler

#include "gmock/gmock.h"
#include "gtest/gtest.h"
