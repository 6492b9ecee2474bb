// SPDX-License-Identifier: Apache-2.0

import { Group, Pagination, Stack, Text } from "@mantine/core";
import type { PDFDocumentProxy } from "pdfjs-dist";
import { useEffect, useRef, useState } from "react";
import { ApiError } from "../../api";
import { request } from "../../s3/request";
import type { ObjectRef } from "../../s3/target";
import { formatCount } from "../../ui";
import { NoPreview } from "./NoPreview";

// Twice the drawer's width. A page of any shape fits into this box.
const WIDTH_PIXELS = 1216;
const HEIGHT_PIXELS_MAX = 4000;

async function load(object: ObjectRef, signal: AbortSignal): Promise<PDFDocumentProxy> {
  const library: Promise<typeof import("../../pdf/open")> = import(new URL("pdf.js", document.baseURI).href);
  const content = request("GET", object, { signal }).then((response) => response.arrayBuffer());
  const [{ openPdf }, data] = await Promise.all([library, content]);
  signal.throwIfAborted();
  const task = openPdf(new Uint8Array(data));
  signal.addEventListener("abort", () => void task.destroy());
  return task.promise;
}

/** Draws on a canvas of its own, which replaces the content of `frame` when it is complete. */
async function draw(pdf: PDFDocumentProxy, number: number, frame: HTMLElement | null, signal: AbortSignal) {
  const page = await pdf.getPage(number);
  const { width, height } = page.getViewport({ scale: 1 });
  const viewport = page.getViewport({ scale: Math.min(WIDTH_PIXELS / width, HEIGHT_PIXELS_MAX / height) });
  const canvas = document.createElement("canvas");
  Object.assign(canvas, { width: viewport.width, height: viewport.height, className: "preview" });
  Object.assign(canvas, { role: "img", ariaLabel: `Preview of page ${number}` });
  signal.throwIfAborted();
  const task = page.render({ canvas, viewport });
  signal.addEventListener("abort", () => task.cancel());
  await task.promise;
  page.cleanup();
  if (!signal.aborted) frame?.replaceChildren(canvas);
}

function reasonOf(error: Error): string {
  if (error instanceof ApiError) return error.message;
  return error.name === "PasswordException" ? "This PDF needs a password." : "This PDF cannot be displayed.";
}

/** The pages as pictures, so that none of the document's scripts, links and forms exist in the console. */
export function PdfPreview({ object: { bucket, key, versionId } }: { object: ObjectRef }) {
  const [pdf, setPdf] = useState<PDFDocumentProxy>();
  const [error, setError] = useState<Error>();
  const [number, setNumber] = useState(1);
  const frame = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const ended = new AbortController();
    load({ bucket, key, versionId }, ended.signal).then(setPdf, (failure) => ended.signal.aborted || setError(failure));
    return () => {
      ended.abort();
      setPdf(undefined);
    };
  }, [bucket, key, versionId]);
  useEffect(() => {
    if (!pdf) return;
    const ended = new AbortController();
    draw(pdf, number, frame.current, ended.signal).catch((failure) => ended.signal.aborted || setError(failure));
    return () => ended.abort();
  }, [pdf, number]);

  if (error) return <NoPreview reason={reasonOf(error)} />;
  if (!pdf) return <NoPreview reason="Loading the PDF…" />;
  return (
    <Stack gap="xs">
      {pdf.numPages > 1 && (
        <Group justify="space-between">
          <Text size="sm" c="dimmed">
            Page {formatCount(number)} of {formatCount(pdf.numPages)}
          </Text>
          <Pagination
            size="sm"
            total={pdf.numPages}
            value={number}
            onChange={setNumber}
            getControlProps={(control) => ({ "aria-label": `${control} page` })}
          />
        </Group>
      )}
      <div ref={frame} />
    </Stack>
  );
}
