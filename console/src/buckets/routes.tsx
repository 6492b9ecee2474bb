// SPDX-License-Identifier: Apache-2.0

import { PageHeader } from "../ui";

export function BucketRoutes() {
  return <PageHeader title="Buckets" />;
}
