// Carries the requests of AWS's client. The client trusts any 2xx response and reads bodies of any
// length, so this handler bounds them, and rejects a response that cannot be the store's.

import { Agent as HttpAgent, type IncomingMessage } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { Readable } from "node:stream";
import { NodeHttpHandler, type NodeHttpHandlerOptions } from "@smithy/node-http-handler";
import { decodeUtf8, withoutBom } from "@varve/model";
import { slabs } from "@varve/runtime";
import { keepAliveMs, type ResponseHead } from "./range-socket.ts";

type Handle = NodeHttpHandler["handle"];
type Request = Parameters<Handle>[0];
type Response = Awaited<ReturnType<Handle>>["response"];

export interface S3Handler {
  readonly handle: Handle;
}

const listingBytesMax = 4_194_304;
const otherBytesMax = 65_536;
const agentOptions = { keepAlive: true, timeout: keepAliveMs };

/**
 * Connection settings for S3 and STS. No redirect is followed.
 * @param proxyUrl empty for none.
 */
export async function connectionOptions(proxyUrl: string, idleMsMax: number): Promise<NodeHttpHandlerOptions> {
  const limits = { socketTimeout: idleMsMax };
  if (proxyUrl === "")
    return { ...limits, httpAgent: new HttpAgent(agentOptions), httpsAgent: new HttpsAgent(agentOptions) };
  const { HttpProxyAgent } = await import("http-proxy-agent");
  const { HttpsProxyAgent } = await import("https-proxy-agent");
  // The first cannot reuse a connection, since it rewrites only a new socket's request.
  return {
    ...limits,
    httpAgent: new HttpProxyAgent(proxyUrl),
    httpsAgent: new HttpsProxyAgent(proxyUrl, agentOptions),
  };
}

export function s3Handler(options: NodeHttpHandlerOptions): S3Handler {
  const http = new NodeHttpHandler(options);
  return {
    async handle(request, handleOptions) {
      const { response } = await http.handle(request, handleOptions);
      const message: IncomingMessage = response.body;
      const isSuccess = response.statusCode < 300;
      const body = await readBody(message, isSuccess ? bodyBytesMax(request) : otherBytesMax).catch((error) => {
        message.destroy();
        const ignoresRange = error instanceof RangeError && response.statusCode === 200 && rangeOf(request);
        throw ignoresRange ? new Error(`${error.message}; the store, or a proxy, ignores the Range header`) : error;
      });
      // The server responded before it had the whole body.
      if (request.body instanceof Readable && !request.body.readableEnded) message.socket?.destroy();
      if (isSuccess && !isFromStore(request, response, body))
        throw new Error(`status ${response.statusCode} is not a response of S3; is a proxy responding in its place?`);
      response.body = Readable.from([Buffer.from(body.buffer, body.byteOffset, body.length)]);
      return { response };
    },
  };
}

/** The first and last byte that a GET of an object asks for. */
function rangeOf({ headers }: Request): number[] | undefined {
  return headers.range?.match(/\d+/g)?.map(Number);
}

function bodyBytesMax(request: Request): number {
  const range = rangeOf(request);
  if (range !== undefined) return range[1]! - range[0]! + 1;
  return request.method === "GET" ? listingBytesMax : otherBytesMax;
}

function isFromStore(request: Request, response: Response, body: Uint8Array): boolean {
  const range = rangeOf(request);
  if (range !== undefined) return isObjectRange(response, range[0]!, body.length);
  const text = withoutBom(decodeUtf8(body)).trim();
  if (request.method === "GET") return text.includes("</ListBucketResult>");
  // The client reports an `Error`, with which S3 can end a completion that began with status 200.
  if (request.method === "POST") return /<\/(\w+MultipartUpload\w+|Error)>/.test(text);
  return text === "";
}

/** Whether a response of `length` bytes holds an object's range from `position`, or with status 200 all of it. */
export function isObjectRange({ statusCode, headers }: ResponseHead, position: number, length: number): boolean {
  const type = headers["content-type"] ?? "";
  // A web server serves ranges of its maintenance page too.
  if (/html|xml|json/.test(type)) return false;
  // A server may send a small object whole.
  if (statusCode === 200) return headers.etag !== undefined && !type.startsWith("text/");
  const [, first, last] = /^bytes (\d+)-(\d+)/.exec(headers["content-range"] ?? "") ?? [];
  return statusCode === 206 && Number(first) === position && Number(last) + 1 === position + length;
}

function readBody(response: IncomingMessage, bytesMax: number): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const tooLong = () => reject(new RangeError(`the response is longer than ${bytesMax} bytes`));
    response.on("error", reject);
    if (response.destroyed) return reject(response.errored ?? new Error("the connection was closed"));
    const declared = Number(response.headers["content-length"] ?? 0);
    if (declared > bytesMax) return tooLong();
    let bytes = slabs.take(declared);
    let filled = 0;
    response.on("data", (chunk: Buffer) => {
      const length = filled + chunk.length;
      if (length > bytesMax) return tooLong();
      if (length > bytes.length) {
        const grown = new Uint8Array(Math.min(bytesMax, 2 * length));
        grown.set(bytes.subarray(0, filled));
        bytes = grown;
      }
      bytes.set(chunk, filled);
      filled = length;
    });
    response.on("end", () => resolve(bytes.subarray(0, filled)));
  });
}
