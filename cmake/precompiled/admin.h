// SPDX-License-Identifier: Apache-2.0
// The admin service's messages, and JSON (cmake/precompiled.cmake).
#pragma once

#include "nlohmann/json.hpp"
#include "protos/admin_service.pb.h"
