// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "gateway/s3/model/stored_config.h"

// The brokers that receive events. They have no record but the stored configuration. Pure.

namespace ballast::s3 {

// The entries of those that are in use, with the nodes' variables.
config::Settings BrokerEntriesOf(const config::Stored& stored);

// Removes from a notification document the rules of all other brokers, which would queue events until
// writes are refused. Returns a printable line for each.
std::vector<std::string> RemoveRulesWithoutBroker(std::string& xml, const config::Stored& stored);

}  // namespace ballast::s3
