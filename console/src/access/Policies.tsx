// SPDX-License-Identifier: Apache-2.0

import { Box, Button, Grid, NavLink, Paper, Text } from "@mantine/core";
import { IconBucket, IconFileCertificate, IconPlus, IconUser } from "@tabler/icons-react";
import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useSearchParams } from "react-router";
import { ApiError, callAdmin, saveAdmin, useSession } from "../api";
import type { GetPolicyResponse } from "../api/admin_types";
import { BucketPolicy } from "../buckets/settings/BucketPolicy";
import { ErrorAlert, Panel, WarningAlerts } from "../ui";
import { openCreatePolicy } from "./CreatePolicy";
import { Paged } from "./forms/Paged";
import { NamedPolicyView } from "./NamedPolicyView";
import { PolicyEditor } from "./PolicyEditor";
import { type PolicyKind, policyPath } from "./PolicyLinks";
import { userExamples } from "./policyExamples";
import { ACCESS, namesOf, useBucketNames, useNamedPolicies, useUsers } from "./queries";

interface Entry {
  kind: PolicyKind;
  name: string;
}

const ICONS = { policy: IconFileCertificate, bucket: IconBucket, user: IconUser };
const HEADINGS = { policy: "Named policies", bucket: "Bucket policies", user: "User policies" };

export function Policies() {
  const [query] = useSearchParams();
  const navigate = useNavigate();
  const admin = useSession().role === "admin";
  const named = useNamedPolicies();
  const users = useUsers();
  const buckets = useBucketNames();
  const entries: Entry[] = [
    ...namesOf(named.data).map((name) => ({ kind: "policy" as const, name })),
    ...(buckets.data ?? []).map((name) => ({ kind: "bucket" as const, name })),
    ...namesOf(users.data).map((name) => ({ kind: "user" as const, name })),
  ];
  const chosen = entries.find(({ kind, name }) => query.get(kind) === name);
  const policy = named.data?.find(({ name }) => chosen?.kind === "policy" && name === chosen.name);
  const link = (entry: Entry) => {
    const Icon = ICONS[entry.kind];
    return (
      <NavLink
        key={`${entry.kind} ${entry.name}`}
        component={Link}
        to={policyPath(entry.kind, entry.name)}
        label={entry.name}
        aria-label={`${entry.kind} ${entry.name}`}
        aria-current={entry === chosen && "page"}
        leftSection={<Icon size={16} />}
        bdrs="sm"
        py={6}
      />
    );
  };
  return (
    <Grid>
      <Grid.Col span={{ base: 12, sm: 4, lg: 3 }}>
        <Paper component="nav" aria-label="Policies, buckets and users" withBorder p={6}>
          {admin && (
            <Button
              size="xs"
              fullWidth
              mb={6}
              leftSection={<IconPlus size={14} />}
              onClick={() => openCreatePolicy((name) => navigate(policyPath("policy", name)))}
            >
              Create policy
            </Button>
          )}
          <ErrorAlert error={named.error ?? users.error ?? buckets.error} />
          <Paged items={entries} plural="names" textsOf={({ name }) => [name]}>
            {(shown) => (
              <Box mah={{ base: 280, sm: "60vh" }} style={{ overflowY: "auto" }}>
                {[...new Set(shown.map(({ kind }) => kind))].map((kind) => (
                  <div key={kind}>
                    <Text component="h3" size="xs" fw={600} c="dimmed" px="sm" pt="xs" pb={4}>
                      {HEADINGS[kind]}
                    </Text>
                    {shown.filter((entry) => entry.kind === kind).map(link)}
                  </div>
                ))}
              </Box>
            )}
          </Paged>
        </Paper>
      </Grid.Col>
      <Grid.Col span={{ base: 12, sm: 8, lg: 9 }}>
        {policy && <NamedPolicyView key={policy.name} policy={policy} />}
        {chosen && !policy && <HolderPolicy key={`${chosen.kind} ${chosen.name}`} {...chosen} />}
        {!chosen && (
          <Panel title="Policies">
            <Text size="sm" c="dimmed">
              A named policy can be attached to any number of users and groups. Each bucket and each user can also have
              one policy of its own. Select one to see or edit it.
            </Text>
          </Panel>
        )}
      </Grid.Col>
    </Grid>
  );
}

async function getUserPolicy(user: string): Promise<GetPolicyResponse> {
  try {
    return await callAdmin("GetPolicy", { user });
  } catch (error) {
    if (error instanceof ApiError && error.code === "NotFound") return { policy: "", warnings: [] };
    throw error;
  }
}

function putUserPolicy(user: string, edited: string, policy: string): Promise<unknown> {
  return policy ? saveAdmin("SetPolicy", edited, { user, policy }) : saveAdmin("RemovePolicy", edited, { user });
}

function UserPolicy({ name }: { name: string }) {
  const stored = useQuery({ queryKey: [ACCESS, "policy", "user", name], queryFn: () => getUserPolicy(name) });
  return (
    <>
      <WarningAlerts warnings={stored.data?.warnings} />
      <PolicyEditor
        stored={stored}
        store={(edited, text) => putUserPolicy(name, edited.policy, text)}
        examples={userExamples}
      />
    </>
  );
}

function HolderPolicy({ kind, name }: Entry) {
  return (
    <Panel title={`Policy of the ${kind} ${name}`}>
      {kind === "user" ? <UserPolicy name={name} /> : <BucketPolicy bucket={name} />}
    </Panel>
  );
}
