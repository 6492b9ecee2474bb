// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace ballast::metrics {

// All metrics of this process in Prometheus's text format. Thread-safe. Blocks for at most
// kCollectTimeout (source.h), so it must not run on an executor that has a Source.
std::string RenderText();

}  // namespace ballast::metrics
