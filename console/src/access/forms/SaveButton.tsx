// SPDX-License-Identifier: Apache-2.0

import { Anchor, Button, Group, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { ErrorAlert } from "../../ui";

interface Props {
  label: string;
  /** Whether the form differs from what is stored. */
  changed: boolean;
  mutation: { isPending: boolean; isSuccess: boolean; error: unknown; reset: () => void };
  /** Drops the form's input, so that it shows what is stored. */
  onDiscard: () => void;
  /** More buttons. */
  children?: ReactNode;
}

/** The end of a form on a page: the result of its last submission, and its submit button. */
export function SaveButton({ label, changed, mutation, onDiscard, children }: Props) {
  const discard = () => {
    onDiscard();
    mutation.reset();
  };
  const ifStale = (
    <Anchor component="button" type="button" inherit underline="always" ta="left" onClick={discard}>
      Discard your input and show its present state
    </Anchor>
  );
  return (
    <>
      <ErrorAlert error={mutation.error} ifStale={ifStale} />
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
