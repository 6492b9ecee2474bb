// SPDX-License-Identifier: Apache-2.0

import { type APIRequestContext, expect } from "@playwright/test";
import type { Key, Store } from "./store";

/** A session of the console's API, for preparing and checking what a test does in the browser. */
export class Api {
  private constructor(
    private readonly request: APIRequestContext,
    private readonly store: Store,
    private readonly csrf: string,
  ) {}

  /** With `page.request`, this also logs the page in. */
  static async login(request: APIRequestContext, store: Store, key: Key): Promise<Api> {
    const response = await request.post(`${store.url}/api/login`, {
      data: { access_key: key.access_key, secret_key: key.secret_key },
      headers: { "X-Ballast-Csrf": "login", Origin: store.url },
    });
    await expect(response).toBeOK();
    return new Api(request, store, (await response.json()).csrf);
  }

  /** A call of the admin service that must succeed. */
  async admin(method: string, data: object) {
    const headers = { "X-Ballast-Csrf": this.csrf, Origin: this.store.url };
    await expect(await this.request.post(`${this.store.url}/api/admin/${method}`, { data, headers })).toBeOK();
  }

  /** An S3 request that must succeed. `target` is encoded as for S3, such as "/photos/a%20b.jpg?tagging". */
  async s3(method: string, target: string, data?: string | Buffer, headers: Record<string, string> = {}) {
    const response = await this.request.fetch(`${this.store.url}/api/s3?target=${encodeURIComponent(target)}`, {
      method,
      data,
      headers: { ...headers, "X-Ballast-Csrf": this.csrf, Origin: this.store.url },
    });
    await expect(response).toBeOK();
    return response;
  }
}
