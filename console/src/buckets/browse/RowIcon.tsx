// SPDX-License-Identifier: Apache-2.0

import {
  IconFile,
  IconFileCode,
  IconFileText,
  IconFileZip,
  IconFolderFilled,
  IconMovie,
  IconMusic,
  IconPhoto,
} from "@tabler/icons-react";

// A listing has no content types, so the extension decides.
const KINDS = [
  [/\.(png|jpe?g|gif|webp|avif|bmp|svg|heic|tiff?)$/i, IconPhoto, "teal"],
  [/\.(mp4|webm|mov|mkv|avi)$/i, IconMovie, "grape"],
  [/\.(mp3|ogg|opus|wav|flac|m4a)$/i, IconMusic, "pink"],
  [/\.(zip|gz|tgz|zst|xz|bz2|7z|tar)$/i, IconFileZip, "orange"],
  [/\.(json|ya?ml|xml|html?|css|js|ts|py|sh|sql|toml)$/i, IconFileCode, "indigo"],
  [/\.(txt|md|log|csv|pdf|docx?)$/i, IconFileText, "blue"],
] as const;

export function RowIcon({ name, isDirectory }: { name: string; isDirectory: boolean }) {
  if (isDirectory) return <IconFolderFilled size={20} color="var(--mantine-color-sea-5)" />;
  const [, Icon, color] = KINDS.find(([pattern]) => pattern.test(name)) ?? [undefined, IconFile, "gray"];
  return <Icon size={20} stroke={1.5} color={`var(--mantine-color-${color}-6)`} />;
}
