// SPDX-License-Identifier: Apache-2.0

import { Code, Paper, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Loaded } from "../../access/forms/Loaded";
import { inlineUrl, type ObjectInfo, readStart } from "../../s3/objects";
import type { ObjectRef } from "../../s3/target";
import { formatBytes } from "../../ui";
import { BUCKETS } from "../queries";

const TEXT_BYTES_MAX = 64 * 1024;
const IMAGE_BYTES_MAX = 32 * 1024 * 1024;
// Not SVG, which is a document that can have scripts.
const RASTER_IMAGE = /^image\/(png|jpeg|gif|webp|avif|bmp)\b/i;

interface Props {
  object: ObjectRef;
  info: ObjectInfo;
}

/** Everything other than a raster image, audio and video is shown as text or not at all. */
export function Preview({ object, info }: Props) {
  const [failed, setFailed] = useState(false);
  const media = { src: inlineUrl(object, info.etag), className: "preview", onError: () => setFailed(true) };
  const player = { ...media, controls: true, preload: "metadata", style: { width: "100%" } };
  if (info.sizeBytes === 0) return <NoPreview reason="The object is empty." />;
  if (failed) return <NoPreview reason="The browser cannot display this content." />;
  if (RASTER_IMAGE.test(info.contentType)) {
    if (info.sizeBytes > IMAGE_BYTES_MAX) return <NoPreview reason="The image is too large for a preview." />;
    return <img {...media} alt="Preview" draggable={false} />;
  }
  if (/^video\//i.test(info.contentType)) return <video {...player} aria-label="Preview" />;
  if (/^audio\//i.test(info.contentType)) return <audio {...player} aria-label="Preview" />;
  return <TextPreview object={object} info={info} />;
}

/** Null unless the bytes are UTF-8 text. The last character may be cut off. */
function decodeText(bytes: Uint8Array): string | null {
  try {
    return bytes.includes(0) ? null : new TextDecoder("utf-8", { fatal: true }).decode(bytes, { stream: true });
  } catch {
    return null;
  }
}

function TextPreview({ object, info }: Props) {
  const start = useQuery({
    queryKey: [BUCKETS, object, "text", info.etag],
    queryFn: async () => decodeText(await readStart(object, TEXT_BYTES_MAX)),
  });
  return (
    <Loaded query={start}>
      {(text) =>
        text === null ? (
          <NoPreview reason="There is no preview for this kind of content." />
        ) : (
          <div>
            <Code block mah="45vh" p="sm" tabIndex={0} role="region" aria-label="Preview">
              {text}
            </Code>
            {info.sizeBytes > TEXT_BYTES_MAX && (
              <Text size="xs" c="dimmed" mt={4}>
                Only the first {formatBytes(TEXT_BYTES_MAX)} are shown.
              </Text>
            )}
          </div>
        )
      }
    </Loaded>
  );
}

function NoPreview({ reason }: { reason: string }) {
  return (
    <Paper bg="var(--page)" p="xl" ta="center" fz="sm" c="dimmed">
      {reason}
    </Paper>
  );
}
