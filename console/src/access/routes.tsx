// SPDX-License-Identifier: Apache-2.0

import { Tabs, useMatches } from "@mantine/core";
import { IconFileCertificate, IconKey, IconShieldQuestion, IconUsers, IconUsersGroup } from "@tabler/icons-react";
import { Navigate, useNavigate, useParams } from "react-router";
import { PageHeader } from "../ui";
import { Explainer } from "./Explainer";
import { Keys } from "./Keys";
import { Policies } from "./Policies";
import { UserGroups } from "./UserGroups";
import { Users } from "./Users";

const TABS = [
  { path: "users", label: "Users", Icon: IconUsers, Page: Users },
  { path: "groups", label: "Groups", Icon: IconUsersGroup, Page: UserGroups },
  { path: "keys", label: "Keys", Icon: IconKey, Page: Keys },
  { path: "policies", label: "Policies", Icon: IconFileCertificate, Page: Policies },
  { path: "explain", label: "Explain", Icon: IconShieldQuestion, Page: Explainer },
];

export function AccessRoutes() {
  const navigate = useNavigate();
  const wide = useMatches({ base: false, xs: true }, { getInitialValueInEffect: false });
  const tab = useParams()["*"];
  if (!TABS.some(({ path }) => path === tab)) return <Navigate to="/access/users" replace />;
  return (
    <>
      <PageHeader title="Access" description="Changes reach all endpoints within a second." />
      <Tabs value={tab} keepMounted={false} onChange={(next) => navigate(`/access/${next}`)}>
        <Tabs.List mb="md">
          {TABS.map(({ path, label, Icon }) => (
            <Tabs.Tab key={path} value={path} px={{ base: 8, xs: "md" }} leftSection={wide && <Icon size={16} />}>
              {label}
            </Tabs.Tab>
          ))}
        </Tabs.List>
        {TABS.map(({ path, Page }) => (
          <Tabs.Panel key={path} value={path}>
            <Page />
          </Tabs.Panel>
        ))}
      </Tabs>
    </>
  );
}
