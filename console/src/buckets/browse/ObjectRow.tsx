// SPDX-License-Identifier: Apache-2.0

import { IconDownload } from "@tabler/icons-react";
import { memo } from "react";
import type { Entry } from "../../s3/listing";
import { downloadObject } from "../../s3/objects";
import { formatBytes, formatTime, notifyError } from "../../ui";
import { Name, visibleName } from "../Name";
import { bucketPath, directoryOf } from "../paths";
import { RowIcon } from "./RowIcon";

interface Props {
  bucket: string;
  objectKey: string;
  /** Absent for a directory. */
  entry?: Entry;
  prefix: string;
  checked: boolean;
  /** Without it, the row cannot be selected. */
  onToggle?: (key: string) => void;
}

/** It uses plain elements, because a page of Mantine's components takes hundreds of milliseconds to render. */
export const ObjectRow = memo(function ObjectRow(props: Props) {
  const { bucket, objectKey: key, entry, prefix, checked, onToggle } = props;
  // Some clients store an empty object under the name of each directory.
  const name = key.slice(directoryOf(prefix).length) || "(directory marker)";
  return (
    <tr data-checked={checked || undefined}>
      {onToggle && (
        <td className="row-select">
          <input
            type="checkbox"
            aria-label={`Select ${visibleName(name)}`}
            checked={checked}
            onChange={() => onToggle(key)}
          />
        </td>
      )}
      <td>
        <a className="row-link" href={`#${bucketPath(bucket, { prefix, [entry ? "object" : "prefix"]: key })}`}>
          <RowIcon name={key} isDirectory={!entry} />
          <Name>{name}</Name>
        </a>
      </td>
      <td className="fit-cell row-size">{entry && formatBytes(entry.sizeBytes)}</td>
      <td className="fit-cell row-dimmed mantine-visible-from-sm">{entry && formatTime(entry.modifiedMs)}</td>
      <td className="fit-cell row-download mantine-visible-from-xs">
        {entry && (
          <button
            type="button"
            className="plain"
            aria-label={`Download ${visibleName(name)}`}
            onClick={() => downloadObject({ bucket, key }).catch(notifyError)}
          >
            <IconDownload size={16} />
          </button>
        )}
      </td>
    </tr>
  );
});
