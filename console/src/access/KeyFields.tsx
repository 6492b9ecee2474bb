// SPDX-License-Identifier: Apache-2.0

import { Checkbox, TagsInput, TextInput } from "@mantine/core";
import { PolicyField } from "./forms/PolicyField";
import { useBucketNames, without } from "./queries";

/** What can be given for a new key and changed later. */
export interface KeyDetails {
  name: string;
  description: string;
  expires: string;
  policy: string;
  buckets: string[];
  read_only: boolean;
}

export const keyLabels = {
  "--user": "Account",
  "--bucket": "Limit to buckets",
  "--expires": "Expires",
  "--name": "Name",
  "--description": "Description",
  "--policy": "Policy",
};

interface Props {
  details: KeyDetails;
  onChange: (details: KeyDetails) => void;
  /** What an empty expiry means. */
  expiresPlaceholder: string;
  /** Those that the key is limited to already. */
  storedBuckets?: string[];
}

export function KeyFields({ details, onChange, expiresPlaceholder, storedBuckets = [] }: Props) {
  const names = useBucketNames().data;
  const unknown = names ? without(details.buckets, [...names, ...storedBuckets]).join(", ") : "";
  const text = (field: "name" | "description" | "expires") => ({
    value: details[field],
    onChange: (event: { target: HTMLInputElement }) => onChange({ ...details, [field]: event.target.value }),
  });
  return (
    <>
      <TextInput label="Name" placeholder="What uses the key" {...text("name")} />
      <TextInput label="Description" {...text("description")} />
      <TextInput
        label="Expires"
        description="A duration such as 12h or 90d, a date such as 2030-01-31, or never."
        placeholder={expiresPlaceholder}
        {...text("expires")}
      />
      <PolicyField
        label="Policy"
        description="The key may do only what both its account and this policy allow."
        placeholder="None"
        minRows={2}
        value={details.policy}
        onChange={(policy) => onChange({ ...details, policy })}
      />
      <TagsInput
        label="Limit to buckets"
        placeholder={details.buckets.length > 0 ? "" : "All buckets, including new ones"}
        data={names}
        value={details.buckets}
        onChange={(buckets) => onChange({ ...details, buckets })}
      />
      {unknown && (
        <Checkbox
          key={unknown}
          required
          className="wrap"
          label={`No such bucket is listed: ${unknown}. Use the name anyway`}
        />
      )}
      <Checkbox
        label="Read-only"
        checked={details.read_only}
        onChange={({ target }) => onChange({ ...details, read_only: target.checked })}
      />
    </>
  );
}
