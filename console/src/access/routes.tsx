// SPDX-License-Identifier: Apache-2.0

import { PageHeader } from "../ui";

export function AccessRoutes() {
  return <PageHeader title="Access" />;
}
