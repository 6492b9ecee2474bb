// SPDX-License-Identifier: Apache-2.0

import { fromEvent } from "file-selector";

function readEntries(reader: FileSystemDirectoryReader): Promise<FileSystemEntry[]> {
  return new Promise((resolve, reject) => reader.readEntries(resolve, reject));
}

async function emptyDirectoriesIn(entry: FileSystemEntry | null): Promise<string[]> {
  if (!entry?.isDirectory) return [];
  const reader = (entry as FileSystemDirectoryEntry).createReader();
  const found: string[] = [];
  let batch = await readEntries(reader);
  if (batch.length === 0) return [`${entry.fullPath}/`];
  for (; batch.length > 0; batch = await readEntries(reader)) {
    for (const child of batch) found.push(...(await emptyDirectoriesIn(child)));
  }
  return found;
}

/** The files of a drop, and for each empty directory an empty file whose `path` ends with a slash. */
export async function droppedFiles(event: object): Promise<(File | DataTransferItem)[]> {
  const { type, dataTransfer } = event as DragEvent;
  // The items can be read only during the event.
  const entries = type === "drop" ? [...(dataTransfer?.items ?? [])].map((item) => item.webkitGetAsEntry()) : [];
  const [files, ...paths] = await Promise.all([fromEvent(event), ...entries.map(emptyDirectoriesIn)]);
  return [...files, ...paths.flat().map((path) => Object.assign(new File([], "directory"), { path }))];
}
