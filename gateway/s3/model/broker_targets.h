// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/s3/model/stored_config.h"

// The brokers that receive events. They have no record but the stored configuration. Pure.

namespace ballast::s3 {

// The entries of those that are in use, with the nodes' variables.
config::Settings BrokerEntriesOf(const config::Stored& stored);

}  // namespace ballast::s3
