// SPDX-License-Identifier: Apache-2.0

import { Button, Group, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { ErrorAlert } from "../../ui";

interface Props {
  label: string;
  /** Whether the form differs from what is stored. */
  changed: boolean;
  mutation: { isPending: boolean; isSuccess: boolean; error: unknown };
  /** More buttons. */
  children?: ReactNode;
}

/** The end of a form on a page: the result of its last submission, and its submit button. */
export function SaveButton({ label, changed, mutation, children }: Props) {
  return (
    <>
      <ErrorAlert error={mutation.error} />
      <Group gap="xs">
        <Button type="submit" size="xs" variant={changed ? "filled" : "default"} loading={mutation.isPending}>
          {label}
        </Button>
        {children}
        <Text size="sm" c="dimmed" role="status">
          {mutation.isSuccess && !changed && "Saved"}
        </Text>
      </Group>
    </>
  );
}
