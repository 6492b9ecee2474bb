// SPDX-License-Identifier: Apache-2.0

import { Grid, NavLink, Paper, Text } from "@mantine/core";
import { IconBucket, IconUser } from "@tabler/icons-react";
import { useQuery } from "@tanstack/react-query";
import { Link, useSearchParams } from "react-router-dom";
import { ApiError, callAdmin } from "../api";
import type { GetPolicyResponse } from "../api/admin_types";
import { getBucketPolicy, putBucketPolicy } from "../s3/buckets";
import { ErrorAlert, Panel, WarningAlerts } from "../ui";
import { PolicyEditor } from "./PolicyEditor";
import { bucketExamples, userExamples } from "./policyExamples";
import { ACCESS, useBucketNames, useUsers } from "./queries";

interface Holder {
  kind: "user" | "bucket";
  name: string;
}

export function Policies() {
  const [query] = useSearchParams();
  const users = useUsers();
  const buckets = useBucketNames();
  const holders: Holder[] = [
    ...(users.data ?? []).map(({ name }) => ({ kind: "user" as const, name })),
    ...(buckets.data ?? []).map((name) => ({ kind: "bucket" as const, name })),
  ];
  const chosen = holders.find(({ kind, name }) => query.get(kind) === name);
  return (
    <Grid>
      <Grid.Col span={{ base: 12, sm: 4, lg: 3 }}>
        <Paper
          component="nav"
          aria-label="Users and buckets"
          withBorder
          p={6}
          mah={{ base: 200, sm: "70vh" }}
          style={{ overflowY: "auto" }}
        >
          <ErrorAlert error={users.error ?? buckets.error} />
          {holders.map((holder) => (
            <NavLink
              key={`${holder.kind} ${holder.name}`}
              component={Link}
              to={`/access/policies?${new URLSearchParams({ [holder.kind]: holder.name })}`}
              label={holder.name}
              aria-label={`${holder.kind} ${holder.name}`}
              aria-current={holder === chosen && "page"}
              leftSection={holder.kind === "user" ? <IconUser size={16} /> : <IconBucket size={16} />}
              bdrs="sm"
              py={6}
            />
          ))}
        </Paper>
      </Grid.Col>
      <Grid.Col span={{ base: 12, sm: 8, lg: 9 }}>
        {chosen ? (
          <HolderPolicy key={`${chosen.kind} ${chosen.name}`} {...chosen} />
        ) : (
          <Panel title="Policies">
            <Text size="sm" c="dimmed">
              Each user and each bucket has at most one policy. Select one to see or edit it.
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

function putUserPolicy(user: string, policy: string): Promise<unknown> {
  return policy ? callAdmin("SetPolicy", { user, policy }) : callAdmin("RemovePolicy", { user });
}

function UserPolicy({ name }: { name: string }) {
  const query = { queryKey: [ACCESS, "policy", "user", name], queryFn: () => getUserPolicy(name) };
  const stored = useQuery({ ...query, select: ({ policy }) => policy });
  return (
    <>
      <WarningAlerts warnings={useQuery(query).data?.warnings} />
      <PolicyEditor stored={stored} store={(text) => putUserPolicy(name, text)} examples={userExamples} />
    </>
  );
}

function BucketPolicy({ name }: { name: string }) {
  const stored = useQuery({ queryKey: [ACCESS, "policy", "bucket", name], queryFn: () => getBucketPolicy(name) });
  return <PolicyEditor stored={stored} store={(text) => putBucketPolicy(name, text)} examples={bucketExamples(name)} />;
}

function HolderPolicy({ kind, name }: Holder) {
  return (
    <Panel title={`Policy of the ${kind} ${name}`}>
      {kind === "user" ? <UserPolicy name={name} /> : <BucketPolicy name={name} />}
    </Panel>
  );
}
