// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "services/chunkserver/control/stripe_assembler.h"

namespace ballast::chunkserver {

// The output of an assembler as a source for a copy: fragment `index` of `profile`, from its start.
std::shared_ptr<SourceStream> StreamFragment(std::shared_ptr<StripeAssembler> assembler,
                                             ErasureProfile profile, uint32_t index,
                                             uint64_t message_bytes, PostBlocking post_blocking,
                                             SourceEvents events);

}  // namespace ballast::chunkserver
