// SPDX-License-Identifier: Apache-2.0

import { Fieldset } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import type { ComponentProps } from "react";
import { Form } from "../../access/forms/Form";
import { Loaded } from "../../access/forms/Loaded";
import { SaveButton } from "../../access/forms/SaveButton";
import { useSession } from "../../api";
import { Panel } from "../../ui";

interface Props extends ComponentProps<typeof SaveButton> {
  title: string;
  stored: UseQueryResult;
  onSubmit: () => void;
}

/** A panel with the fields of a setting, which a read-only key cannot change. */
export function SettingForm({ title, stored, onSubmit, children, ...button }: Props) {
  const { read_only } = useSession();
  return (
    <Panel title={title}>
      <Loaded query={stored}>
        {() => (
          <Fieldset variant="unstyled" disabled={read_only}>
            <Form onSubmit={() => button.changed && onSubmit()}>
              {children}
              {!read_only && <SaveButton {...button} />}
            </Form>
          </Fieldset>
        )}
      </Loaded>
    </Panel>
  );
}
