// SPDX-License-Identifier: Apache-2.0

import { Button, Checkbox, NativeSelect, Textarea, TextInput } from "@mantine/core";
import type { Integration, IntegrationField } from "../api/admin_types";

interface Props {
  field: IntegrationField;
  stored?: Integration;
  /** Undefined while it is unchanged. An empty value clears a secret. */
  draft?: string;
  /** Whether a stored secret must be entered again or cleared. */
  redirected: boolean;
  onChange: (draft?: string) => void;
}

export function Field({ field, stored, draft, redirected, onChange }: Props) {
  const { key, label, default_value, required } = field;
  const saved = stored?.values.find((one) => one.key === key)?.value ?? "";
  const value = draft ?? saved;
  const disabled = stored?.from_variables.includes(key);
  const common = { label, disabled, description: disabled ? "Set by an environment variable." : field.help };
  const edit = (next: string, unchanged = saved) => onChange(next === unchanged ? undefined : next);

  if (field.type === "TYPE_SWITCH") {
    const before = saved || default_value;
    return (
      <Checkbox
        {...common}
        checked={(draft ?? before) === "on"}
        onChange={({ target }) => edit(target.checked ? "on" : "off", before)}
      />
    );
  }
  if (field.choices.length > 0) {
    const choices = [...new Set([default_value, ...field.choices, saved || default_value])];
    return (
      <NativeSelect
        {...common}
        data={choices.map((choice) => ({ value: choice, label: choice || "Default" }))}
        value={value || default_value}
        onChange={({ target }) => edit(target.value, saved || default_value)}
      />
    );
  }
  const kept = stored?.secrets_set.includes(key) && draft === undefined;
  const clear = kept && !required && !disabled && (
    <Button variant="subtle" size="compact-xs" onClick={() => onChange("")}>
      Clear
    </Button>
  );
  const keptText = redirected ? "Enter it again" : "Unchanged";
  const text = {
    ...common,
    value,
    required: kept ? redirected : required,
    placeholder: kept ? keptText : default_value,
    rightSection: clear,
    rightSectionWidth: 60,
    autoCapitalize: "none",
    spellCheck: false,
    onChange: ({ target }: { target: { value: string } }) => edit(target.value),
  };
  if (field.type === "TYPE_PEM") return <Textarea {...text} rows={3} autoComplete="off" />;
  // A URL may hold a password, but cannot be typed blind.
  const masked = field.secret && key !== "url" && key !== "endpoint";
  return <TextInput {...text} type={masked ? "password" : "text"} autoComplete={masked ? "new-password" : "off"} />;
}
