// An HTTP client for tests. Unlike `fetch`, it can send any Host and Origin, and from any local address.

import { Buffer } from "node:buffer";
import { type IncomingHttpHeaders, type RequestOptions, request } from "node:http";

export interface Response {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  // biome-ignore lint/suspicious/noExplicitAny: tests assert on the shape
  readonly json: any;
}

export interface Login {
  readonly username: string;
  readonly password: string;
}

export function basic({ username, password }: Login): { authorization: string } {
  return { authorization: `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}` };
}

export type Call = (route: string, body?: unknown, headers?: Record<string, string>) => Promise<Response>;

/** `call("POST /v1/topics", { name: "orders" })`. A string or bytes are sent as they are. */
export function httpClient(url: string, defaults: RequestOptions = {}): Call {
  return (route, body, headers) =>
    new Promise((resolve, reject) => {
      const [method, path] = [route.slice(0, route.indexOf(" ")), route.slice(route.indexOf(" ") + 1)];
      const options = { agent: false, ...defaults, method, headers: { ...defaults.headers, ...headers } };
      const sent = request(new URL(path, url), options, (response) => {
        const chunks: Buffer[] = [];
        response.on("data", (chunk) => chunks.push(chunk)).on("error", reject);
        response.on("end", () => {
          const text = Buffer.concat(chunks).toString();
          const json =
            method !== "HEAD" && /[/+]json/.test(response.headers["content-type"] ?? "") ? JSON.parse(text) : undefined;
          resolve({ status: response.statusCode!, headers: response.headers, text, json });
        });
      });
      sent
        .on("error", reject)
        .end(typeof body === "object" && !(body instanceof Uint8Array) ? JSON.stringify(body) : body);
    });
}
