// SPDX-License-Identifier: Apache-2.0

import { NativeSelect } from "@mantine/core";
import type { LockMode } from "../s3/lock";

const DESCRIPTIONS = {
  GOVERNANCE: "Only keys that may bypass governance can delete a version early.",
  COMPLIANCE: "Nobody can delete a version early, not even an administrator.",
};

interface Props {
  label: string;
  /** Empty for no retention. */
  value: LockMode | "";
  onChange: (mode: LockMode | "") => void;
}

export function LockModeSelect({ label, value, onChange }: Props) {
  return (
    <NativeSelect
      label={label}
      description={value && DESCRIPTIONS[value]}
      inputWrapperOrder={["label", "input", "description"]}
      data={[
        { value: "", label: "None" },
        { value: "GOVERNANCE", label: "Governance" },
        { value: "COMPLIANCE", label: "Compliance" },
      ]}
      value={value}
      onChange={(event) => onChange(event.target.value as LockMode | "")}
    />
  );
}
