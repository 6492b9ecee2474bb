// SPDX-License-Identifier: Apache-2.0
#include "common/metrics/exposition.h"

#include <prometheus/text_serializer.h>

#include "common/metrics/source.h"

namespace ballast::metrics {

std::string RenderText() { return prometheus::TextSerializer().Serialize(CollectAll()); }

}  // namespace ballast::metrics
