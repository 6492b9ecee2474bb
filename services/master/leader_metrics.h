// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/metrics/samples.h"

namespace ballast::master {

class Leader;

// What only the leader of a group knows. Followers export none of it, so a sum over all processes
// counts each group once. Runs on the leader's executor, and replaces the common labels of `samples`.
void CollectLeaderMetrics(Leader& leader, metrics::Samples& samples);

}  // namespace ballast::master
