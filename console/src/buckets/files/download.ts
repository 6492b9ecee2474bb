// SPDX-License-Identifier: Apache-2.0

import { notifications } from "@mantine/notifications";
import { apiJson } from "../../api";
import type { Selection } from "../../s3/deletion";
import { downloadObject, saveAs } from "../../s3/objects";
import { formatCount, notifyError } from "../../ui";
import { visibleName } from "../Name";
import { directoryOf, nameOf } from "../paths";

interface Progress {
  state: "waiting" | "running" | "done" | "cancelled" | "failed";
  objects: number;
  error: string;
}

const POLL_MS = 300;
const WAITING_POLLS_MAX = 200;

/** A browser does not say why a download fails, so the server is asked. */
async function follow(url: string, title: string) {
  const id = notifications.show({ title, message: "Starting the download", loading: true, autoClose: false });
  try {
    for (let polls = 0; ; polls++) {
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      const { state, objects, error } = await apiJson<Progress>(`${url}&progress=1`);
      const count = formatCount(objects, "object");
      if (state === "done") return notifications.show({ title, message: `Sent ${count}` });
      if (state === "failed") throw new Error(error);
      if (state === "cancelled") throw new Error("The browser has ended the download.");
      if (state === "running") notifications.update({ id, message: `${count} so far` });
      else if (polls > WAITING_POLLS_MAX) throw new Error("The browser has not started the download.");
    }
  } finally {
    notifications.hide(id);
  }
}

async function downloadArchive(bucket: string, directory: string, { keys, prefixes }: Selection, name: string) {
  const relative = (all: string[]) => all.map((key) => key.slice(directory.length));
  const selection = { bucket, directory, keys: relative(keys), prefixes: relative(prefixes) };
  const { id } = await apiJson<{ id: string }>("api/zip", selection);
  const url = `api/zip?${new URLSearchParams({ id })}`;
  saveAs(`${url}&name=${encodeURIComponent(name)}`, name);
  await follow(url, visibleName(name));
}

/** Saves one object as it is, and anything else as a zip archive with paths relative to `directory`. */
export function download(bucket: string, directory: string, selection: Selection) {
  const [first = "", ...others] = [...selection.keys, ...selection.prefixes];
  const alone = others.length === 0;
  if (alone && selection.keys.length === 1) return void downloadObject({ bucket, key: first }).catch(notifyError);
  const name = `${nameOf(alone ? first : directory).slice(0, -1) || bucket}.zip`;
  downloadArchive(bucket, alone ? directoryOf(first.slice(0, -1)) : directory, selection, name).catch((error) =>
    notifyError(error, `${visibleName(name)} is incomplete`),
  );
}
