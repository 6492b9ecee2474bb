// SPDX-License-Identifier: Apache-2.0
// gRPC and the generated services (cmake/precompiled.cmake).
#pragma once

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include "protos/chunkserver_control_service.grpc.pb.h"
#include "protos/chunkserver_data_service.grpc.pb.h"
#include "protos/master_service.grpc.pb.h"
#include "protos/shardctl_service.grpc.pb.h"
