// SPDX-License-Identifier: Apache-2.0

import "./activity.css";

import { Tabs } from "@mantine/core";
import { IconArrowsExchange, IconFileText } from "@tabler/icons-react";
import { Navigate, useNavigate, useParams } from "react-router";
import { useSession } from "../api";
import { PageHeader } from "../ui";
import { Log } from "./Log";
import { Requests } from "./Requests";

const TABS = [
  { path: "requests", label: "Requests", right: "Trace", Icon: IconArrowsExchange, Page: Requests },
  { path: "log", label: "Log", right: "FollowLog", Icon: IconFileText, Page: Log },
] as const;

export function ActivityPage() {
  const session = useSession();
  const navigate = useNavigate();
  const tab = useParams()["*"];
  const tabs = TABS.filter(({ right }) => session.methods[right]);
  if (!tabs.some(({ path }) => path === tab)) return <Navigate to={`/activity/${tabs[0]?.path}`} replace />;
  return (
    <>
      <PageHeader title="Activity" />
      <Tabs value={tab} keepMounted={false} onChange={(next) => navigate(`/activity/${next}`)}>
        <Tabs.List mb="md">
          {tabs.map(({ path, label, Icon }) => (
            <Tabs.Tab key={path} value={path} leftSection={<Icon size={16} />}>
              {label}
            </Tabs.Tab>
          ))}
        </Tabs.List>
        {tabs.map(({ path, Page }) => (
          <Tabs.Panel key={path} value={path}>
            <Page />
          </Tabs.Panel>
        ))}
      </Tabs>
    </>
  );
}
