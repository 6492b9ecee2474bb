// SPDX-License-Identifier: Apache-2.0

import {
  IconActivity,
  IconBucket,
  IconChartBar,
  IconCopy,
  IconGauge,
  IconKey,
  IconPlug,
  IconRestore,
  IconServer2,
  IconTopologyStar3,
} from "@tabler/icons-react";
import { OwnKeysPage } from "../access/Keys";
import { AccessRoutes } from "../access/routes";
import { ActivityPage } from "../activity/ActivityPage";
import { type Session, sees, seesDeletedBuckets } from "../api";
import { BucketRoutes } from "../buckets/routes";
import { DeletedPage } from "../buckets/undo/DeletedPage";
import { DisksPage } from "../disks/DisksPage";
import { GroupsPage } from "../groups/GroupsPage";
import { IntegrationsPage } from "../integrations/IntegrationsPage";
import { OverviewPage } from "../overview/OverviewPage";
import { ReplicationPage } from "../replication/ReplicationPage";
import { UsagePage } from "../usage/UsagePage";

const pages = [
  { label: "Overview", to: "/overview", rest: "", Icon: IconGauge, Page: OverviewPage },
  { label: "Buckets", to: "/buckets", rest: "/*", Icon: IconBucket, Page: BucketRoutes },
  { label: "Deleted data", to: "/deleted", rest: "", Icon: IconRestore, Page: DeletedPage },
  { label: "Activity", to: "/activity", rest: "/*", Icon: IconActivity, Page: ActivityPage },
  { label: "Usage", to: "/usage", rest: "", Icon: IconChartBar, Page: UsagePage },
  { label: "Replication", to: "/replication", rest: "", Icon: IconCopy, Page: ReplicationPage },
  { label: "Disks", to: "/disks", rest: "/:id?", Icon: IconServer2, Page: DisksPage },
  { label: "Metadata", to: "/groups", rest: "", Icon: IconTopologyStar3, Page: GroupsPage },
  { label: "Access", to: "/access", rest: "/*", Icon: IconKey, Page: AccessRoutes },
  { label: "Integrations", to: "/integrations", rest: "", Icon: IconPlug, Page: IntegrationsPage },
];
const ownKeys = { label: "My keys", to: "/keys", rest: "", Icon: IconKey, Page: OwnKeysPage };

/** The pages that a session can use, its start page first. The server checks every request itself. */
export function pagesFor(session: Session) {
  const { role, methods, manages_keys } = session;
  const rights: Record<string, unknown> = {
    "/buckets": true,
    "/deleted": seesDeletedBuckets(session),
    "/activity": methods.Trace ?? methods.FollowLog ?? false,
    "/usage": methods.ReportUsage ?? false,
    "/replication": sees(session, "GetReplication"),
    "/access": sees(session, "ListUsers"),
    "/integrations": sees(session, "ListIntegrations"),
  };
  const hasAllKeys = sees(session, "ListUsers") && sees(session, "ListKeys");
  return [
    ...pages.filter((page) => rights[page.to] ?? role !== "user"),
    ...(manages_keys && !hasAllKeys ? [ownKeys] : []),
  ];
}
