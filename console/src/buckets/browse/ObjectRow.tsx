// SPDX-License-Identifier: Apache-2.0

import { IconDownload } from "@tabler/icons-react";
import { memo } from "react";
import type { Entry } from "../../s3/listing";
import { formatBytes, formatTime } from "../../ui";
import { download } from "../files/download";
import { Name, visibleName } from "../Name";
import { RowIcon } from "./RowIcon";

interface Props {
  bucket: string;
  objectKey: string;
  /** Absent for a directory. */
  entry?: Entry;
  /** The name is shown without it. */
  directory: string;
  /** The route that it links to. */
  path: string;
  checked: boolean;
  onToggle: (key: string) => void;
}

/** It uses plain elements, because a page of Mantine's components takes hundreds of milliseconds to render. */
export const ObjectRow = memo(function ObjectRow(props: Props) {
  const { bucket, objectKey: key, entry, directory, path, checked, onToggle } = props;
  // Some clients store an empty object under the name of each directory.
  const name = key.slice(directory.length) || "(directory marker)";
  const selection = entry ? { keys: [key], prefixes: [] } : { keys: [], prefixes: [key] };
  return (
    <tr data-checked={checked || undefined}>
      <td className="row-select">
        <input
          type="checkbox"
          aria-label={`Select ${visibleName(name)}`}
          checked={checked}
          onChange={() => onToggle(key)}
        />
      </td>
      <td>
        <a className="row-link" href={`#${path}`}>
          <RowIcon name={key} isDirectory={!entry} />
          <Name>{name}</Name>
        </a>
      </td>
      <td className="fit-cell row-size">{entry && formatBytes(entry.sizeBytes)}</td>
      <td className="fit-cell row-dimmed mantine-visible-from-sm">{entry && formatTime(entry.modifiedMs)}</td>
      <td className="fit-cell row-download mantine-visible-from-xs">
        <button
          type="button"
          className="plain"
          aria-label={`Download ${visibleName(name)}`}
          onClick={() => download(bucket, directory, selection)}
        >
          <IconDownload size={16} />
        </button>
      </td>
    </tr>
  );
});
