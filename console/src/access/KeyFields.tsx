// SPDX-License-Identifier: Apache-2.0

import { TextInput } from "@mantine/core";
import { PolicyField } from "./forms/PolicyField";

/** What can be given for a new key and changed later. */
export interface KeyDetails {
  name: string;
  description: string;
  expires: string;
  policy: string;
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
}

export function KeyFields({ details, onChange, expiresPlaceholder }: Props) {
  const text = (field: keyof KeyDetails) => ({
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
    </>
  );
}
