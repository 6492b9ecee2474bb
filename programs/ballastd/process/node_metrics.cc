// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/process/node_metrics.h"

#include "common/base/printable.h"

namespace ballast::standalone {

void CollectNodeMetrics(const NodeStorage& storage, metrics::Samples& samples) {
  int metadata_copies = 0;
  for (const NodeDisk& disk : storage.disks) {
    samples.Gauge("ballast_node_disk_up", "0 if the disk has failed or is missing.",
                  disk.problem.empty(), {{"disk", PrintableText(disk.path)}});
    metadata_copies += disk.metadata == NodeDisk::Metadata::kCurrent;
  }
  samples.Gauge("ballast_node_metadata_copies", "Disks of this node with current metadata.",
                metadata_copies);
}

}  // namespace ballast::standalone
