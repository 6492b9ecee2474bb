// SPDX-License-Identifier: Apache-2.0
#pragma once

// Client together with the classes that it hands out, which client/public/client.h only declares.

#include "client/admin/maintenance_client.h"
#include "client/admin/member_status.h"
#include "client/object/object_lister.h"
#include "client/object/object_reader.h"
#include "client/object/uploads.h"
#include "client/public/client.h"
#include "common/rpc/peers/shardctl_client.h"
