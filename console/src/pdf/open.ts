// SPDX-License-Identifier: Apache-2.0

// The entry point of pdf.js, which is a file of its own because of its size. Other modules import only its types.

import { GlobalWorkerOptions, getDocument } from "pdfjs-dist/legacy/build/pdf.mjs";
import dingbats from "pdfjs-dist/standard_fonts/FoxitDingbats.pfb";
import symbols from "pdfjs-dist/standard_fonts/FoxitSymbol.pfb";
import jbig2 from "pdfjs-dist/wasm/jbig2.wasm";
import openjpeg from "pdfjs-dist/wasm/openjpeg.wasm";

// The decoders for scanned pages, and the standard fonts for which a system has no substitute.
const FILES = new Map([
  ["jbig2.wasm", jbig2],
  ["openjpeg.wasm", openjpeg],
  ["FoxitDingbats.pfb", dingbats],
  ["FoxitSymbol.pfb", symbols],
]);

class BundledFiles {
  async fetch({ filename }: { filename: string }): Promise<Uint8Array> {
    const file = FILES.get(filename);
    if (!file) throw new Error(`${filename} is not bundled`);
    return file.slice();
  }
}

GlobalWorkerOptions.workerSrc = new URL("pdf_worker.js", import.meta.url).href;

/** Pages can only be drawn. The part of PDF.js that runs a document's scripts is not bundled. */
export function openPdf(data: Uint8Array) {
  return getDocument({ data, BinaryDataFactory: BundledFiles });
}
