// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "importer/apply/document.h"
#include "importer/apply/fields.h"
#include "importer/apply/provision.h"
#include "importer/apply/store.h"

// The sections `disks` and `classes` of a provisioning file.
namespace ballast::apply {

v1::admin::LabelServersRequest ReadDiskEntry(const Node& node, Problems& problems);
v1::admin::ClassDefinition ReadClassEntry(const Node& node, Problems& problems);

// Checks and sets the labels and classes that differ, and adds them to `report`. At a start, other machines may not have
// joined yet, so what the store refuses is only a warning.
absl::Status ApplyClasses(const Document& document, const AdminCall& admin, Mode mode,
                          Report& report);

}  // namespace ballast::apply
