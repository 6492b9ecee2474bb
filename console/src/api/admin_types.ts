// SPDX-License-Identifier: Apache-2.0

export type * from "../../../client/node/types/admin_types";
