// SPDX-License-Identifier: Apache-2.0

import { Alert, Button, Code, CopyButton, Group, Modal, NativeSelect, Stack, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { callAdmin } from "../api";
import type { InviteResponse } from "../api/admin_types";
import { splitAddress } from "../cluster/disks";
import { useClusterChange, useNodeList } from "../cluster/queries";
import { ErrorAlert, formatTime } from "../ui";

const validities = [
  { value: "1h", label: "1 hour" },
  { value: "24h", label: "1 day" },
  { value: "168h", label: "7 days" },
];

function isLoopback(address: string): boolean {
  return /^(127(\.\d+){3}|localhost|\[::1\])$/.test(splitAddress(address).host);
}

/** Warns if no other machine can reach the store. */
function LoopbackWarning() {
  // The first invitation can change the address, so a list from before it says nothing.
  const { data, isFetchedAfterMount } = useNodeList();
  const addresses = data?.nodes.filter((node) => node.state === "active").map((node) => node.address) ?? [];
  if (!isFetchedAfterMount || addresses.length === 0 || !addresses.every(isLoopback)) return null;
  return (
    <Alert color="orange" title="This invitation works only on this machine">
      The store's address is {addresses[0]}, which other machines cannot reach.{" "}
      {addresses.length === 1
        ? "Create another invitation, and enter this machine's network address."
        : "Restart each ballastd with a network address in --cluster-address."}
    </Alert>
  );
}

function JoinCommand({ invitation }: { invitation: InviteResponse }) {
  const command = `ballastd --join ${invitation.token} /srv/disk1`;
  return (
    <Stack gap="sm">
      <LoopbackWarning />
      <Text size="sm">
        Run this on the new machine, with its own directories. It admits one machine until{" "}
        {formatTime(invitation.expires_unix_ms)}, so keep it secret.
      </Text>
      <Code block style={{ whiteSpace: "pre-wrap", wordBreak: "break-all", userSelect: "all" }}>
        {command}
      </Code>
      {/* Browsers offer the clipboard only on HTTPS and localhost. */}
      {window.isSecureContext && (
        <CopyButton value={command}>
          {({ copied, copy }) => <Button onClick={copy}>{copied ? "Copied" : "Copy"}</Button>}
        </CopyButton>
      )}
    </Stack>
  );
}

/** `first` says that the store has only one machine. */
export function InviteDialog({ first, onClose }: { first: boolean; onClose: () => void }) {
  const [address, setAddress] = useState("");
  const [valid, setValid] = useState("1h");
  const change = useClusterChange(() =>
    callAdmin("Invite", { valid, address: address.trim() }, { "--address": "Address" }),
  );
  const invitation = change.data;
  return (
    <Modal opened onClose={onClose} title="Add a machine" size="lg">
      {invitation ? (
        <JoinCommand invitation={invitation} />
      ) : (
        <form
          onSubmit={(event) => {
            event.preventDefault();
            change.mutate();
          }}
        >
          <Stack gap="sm">
            {first && (
              <>
                <Alert>The first invitation enables mutual TLS and opens the cluster ports to the network.</Alert>
                <TextInput
                  label="Address of this machine"
                  description="The host name or IP address at which other machines reach it. The default is that of its default route."
                  value={address}
                  onChange={(event) => setAddress(event.currentTarget.value)}
                />
              </>
            )}
            <NativeSelect
              label="Valid for"
              data={validities}
              value={valid}
              onChange={(event) => setValid(event.currentTarget.value)}
            />
            <ErrorAlert error={change.error} />
            <Group justify="flex-end">
              <Button type="submit" loading={change.isPending}>
                Create invitation
              </Button>
            </Group>
          </Stack>
        </form>
      )}
    </Modal>
  );
}
