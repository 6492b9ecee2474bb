// SPDX-License-Identifier: Apache-2.0
// The generated messages (cmake/precompiled.cmake).
#pragma once

#include "protos/chunkserver_control_service.pb.h"
#include "protos/chunkserver_data_service.pb.h"
#include "protos/errors.pb.h"
#include "protos/internal/master_log.pb.h"
#include "protos/internal/migration_service.pb.h"
#include "protos/internal/shardctl_log.pb.h"
#include "protos/master_service.pb.h"
#include "protos/pool_service.pb.h"
#include "protos/shardctl_service.pb.h"
