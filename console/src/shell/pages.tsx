// SPDX-License-Identifier: Apache-2.0

import {
  IconBucket,
  IconCopy,
  IconGauge,
  IconKey,
  IconPlug,
  IconServer2,
  IconTopologyStar3,
} from "@tabler/icons-react";
import { OwnKeysPage } from "../access/Keys";
import { AccessRoutes } from "../access/routes";
import type { Session } from "../api";
import { BucketRoutes } from "../buckets/routes";
import { DisksPage } from "../disks/DisksPage";
import { GroupsPage } from "../groups/GroupsPage";
import { IntegrationsPage } from "../integrations/IntegrationsPage";
import { OverviewPage } from "../overview/OverviewPage";
import { ReplicationPage } from "../replication/ReplicationPage";

const pages = [
  { label: "Overview", to: "/overview", rest: "", Icon: IconGauge, Page: OverviewPage },
  { label: "Buckets", to: "/buckets", rest: "/*", Icon: IconBucket, Page: BucketRoutes },
  { label: "Replication", to: "/replication", rest: "", Icon: IconCopy, Page: ReplicationPage },
  { label: "Disks", to: "/disks", rest: "/:id?", Icon: IconServer2, Page: DisksPage },
  { label: "Groups", to: "/groups", rest: "", Icon: IconTopologyStar3, Page: GroupsPage },
  { label: "Access", to: "/access", rest: "/*", Icon: IconKey, Page: AccessRoutes },
  { label: "Integrations", to: "/integrations", rest: "", Icon: IconPlug, Page: IntegrationsPage },
];
const ownKeys = { label: "My keys", to: "/keys", rest: "", Icon: IconKey, Page: OwnKeysPage };

/** The pages that a session can use, its start page first. The server checks every request itself. */
export function pagesFor({ role, manages_keys }: Session) {
  if (role !== "user") return pages;
  return [...pages.filter((page) => page.to === "/buckets"), ...(manages_keys ? [ownKeys] : [])];
}
