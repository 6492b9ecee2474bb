// SPDX-License-Identifier: Apache-2.0

import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { createServer, request } from "node:http";
import { join } from "node:path";
import { pipeline } from "node:stream";

const files = new Map([
  ["/", ["index.html", "text/html; charset=utf-8"]],
  ["/console.js", ["console.js", "text/javascript; charset=utf-8"]],
  ["/pdf.js", ["pdf.js", "text/javascript; charset=utf-8"]],
  ["/pdf_worker.js", ["pdf_worker.js", "text/javascript; charset=utf-8"]],
  ["/console.css", ["console.css", "text/css; charset=utf-8"]],
  ["/favicon.svg", ["favicon.svg", "image/svg+xml"]],
]);

// The same policies as in admin/console/.
const ASSET_POLICY = "default-src 'none'; script-src 'wasm-unsafe-eval'";
function contentSecurityPolicy(nonce) {
  return (
    `default-src 'none'; script-src 'self'; style-src 'self' 'nonce-${nonce}'; img-src 'self' data: blob:; ` +
    "media-src 'self' blob:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
  );
}

// The Host header is kept, because the console compares it with Origin.
function forward(incoming, response, upstream) {
  const { hostname, port } = new URL(upstream);
  const options = { hostname, port, path: incoming.url, method: incoming.method, headers: incoming.headers };
  const outgoing = request(options, (answer) => {
    response.writeHead(answer.statusCode, answer.rawHeaders);
    pipeline(answer, response, () => {});
  });
  outgoing.on("error", () => response.destroy());
  response.on("close", () => outgoing.destroy());
  incoming.pipe(outgoing);
}

/**
 * Serves the build in `directory` on loopback, and forwards /api/ to the console at `upstream`.
 * `beforePage` runs whenever the page is loaded.
 * @returns {Promise<{url: string, close: () => void}>}
 */
export async function startProxy({ directory, upstream, port = 0, beforePage = async () => {} }) {
  const server = createServer(async (incoming, response) => {
    if (incoming.url.startsWith("/api/")) return forward(incoming, response, upstream);
    const [name, type] = files.get(incoming.url.split("?")[0]) ?? [];
    if (!name) return response.writeHead(404).end();
    try {
      if (name === "index.html") await beforePage();
      const nonce = randomBytes(16).toString("hex");
      const text = await readFile(join(directory, name), "utf8");
      const policy = name === "index.html" ? contentSecurityPolicy(nonce) : ASSET_POLICY;
      response.writeHead(200, { "Content-Type": type, "Content-Security-Policy": policy });
      response.end(name === "index.html" ? text.replaceAll("__NONCE__", nonce) : text);
    } catch (error) {
      response.writeHead(500, { "Content-Type": "text/plain" }).end(String(error));
    }
  });
  await new Promise((resolve) => server.listen(port, "127.0.0.1", resolve));
  return {
    url: `http://127.0.0.1:${server.address().port}`,
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
}
