// SPDX-License-Identifier: Apache-2.0

import { Button, Group, Modal, Text } from "@mantine/core";
import { modals } from "@mantine/modals";
import { useEffect, useEffectEvent, useState } from "react";
import { createPath, useLocation, useNavigate, useNavigationType } from "react-router";
import { useLoss } from "../ui/unsaved";

/**
 * The location to render. It lags behind the address while the user is asked whether to leave unsaved input.
 * Going back closes the dialogs, which belong to the page that they were opened on.
 */
export function useShownLocation() {
  const location = useLocation();
  const navigate = useNavigate();
  const byHistory = useNavigationType() === "POP";
  const loss = useLoss();
  const [shown, setShown] = useState(location);
  const path = createPath(shown);
  const leaving = createPath(location) !== path;
  if (shown !== location && !(leaving && loss)) setShown(location);
  const onShown = useEffectEvent((_path: string) => byHistory && modals.closeAll());
  useEffect(() => void onShown(path), [path]);

  const stay = () => navigate(path, { replace: !byHistory });
  // Not one of `modals`, which would replace an open dialog and its input.
  const question = leaving && loss && (
    <Modal opened title="Leave this page?" zIndex={300} onClose={stay}>
      <Text size="sm">{loss}</Text>
      <Group justify="flex-end" gap="xs" mt="md">
        <Button variant="default" data-autofocus onClick={stay}>
          Stay
        </Button>
        <Button color="red" onClick={() => setShown(location)}>
          Leave
        </Button>
      </Group>
    </Modal>
  );
  return { shown, question };
}
