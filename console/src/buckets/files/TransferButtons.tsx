// SPDX-License-Identifier: Apache-2.0

import { Button } from "@mantine/core";
import { IconCopy, IconFolderSymlink, IconPencil } from "@tabler/icons-react";
import { useSession } from "../../api";
import type { Selection } from "../../s3/deletion";
import { useRights } from "../queries";
import { openTransfer } from "./TransferDialog";

interface Props {
  bucket: string;
  selection: Selection;
  onDone: () => void;
}

/** Those that the session can use. A copy needs no right to write here, because it can go to another bucket. */
export function TransferButtons({ bucket, selection, onDone }: Props) {
  const { read_only } = useSession();
  const rights = useRights(bucket);
  const single = selection.keys.length + selection.prefixes.length === 1;
  const actions = [
    ["Rename", IconPencil, single && rights.write && rights.delete],
    ["Move", IconFolderSymlink, rights.delete],
    ["Copy", IconCopy, !read_only],
  ] as const;
  return actions.map(
    ([action, Icon, offered]) =>
      offered && (
        <Button
          key={action}
          size="xs"
          variant="default"
          leftSection={<Icon size={14} />}
          onClick={() => openTransfer(action, bucket, selection, onDone)}
        >
          {action}
        </Button>
      ),
  );
}
