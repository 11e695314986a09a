// Reads request bodies within their limits. Any content type is taken for JSON, since `curl -d` sends
// that of a form. The site check, not the content type, keeps other sites' forms out.

import { Buffer, isUtf8 } from "node:buffer";
import type { IncomingMessage } from "node:http";
import type { Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { checkJson } from "@varve/gateway";
import { encodingOf, tryDecodeFile } from "@varve/model";
import { loginMessageBytesMax } from "@varve/security";
import type { FastifyInstance, FastifyRequest } from "fastify";
import type { AppContext } from "./context.ts";
import { jsonBodyBytesMax } from "./limits.ts";
import type { Reservation } from "./memory-budget.ts";
import { HttpError } from "./problem.ts";

/** The largest request body that is accepted before a login: the largest token, and the JSON around it. */
const publicBodyBytesMax = loginMessageBytesMax + 1_024;
const largeLoginAdvice = `A login's credentials must fit ${loginMessageBytesMax} bytes. Have the identity provider put fewer groups or claims in a token.`;

export function parseJsonBodies(app: FastifyInstance, { memory }: AppContext): void {
  app.removeAllContentTypeParsers();
  // Fastify would reject a malformed type, such as "json".
  app.addHook("onRequest", ({ raw }, _reply, done) => {
    if (raw.headers["content-type"] !== undefined) raw.headers["content-type"] = "application/json";
    done();
  });
  app.addContentTypeParser("*", async (request: FastifyRequest) => {
    const { readsBody, isPublic, hasSecret } = request.routeOptions.config;
    if (readsBody || request.is404) return undefined;
    using reservation = memory.reserve(request.holder);
    const bytesMax = isPublic ? publicBodyBytesMax : jsonBodyBytesMax;
    const bytes = await readBody(request.raw, bytesMax, reservation).catch((error: unknown) => {
      const isLargeLogin = hasSecret && isPublic && error instanceof HttpError && error.status === 413;
      throw isLargeLogin ? tooLarge(bytesMax, largeLoginAdvice) : error;
    });
    if (bytes.length === 0) return undefined;
    try {
      checkJson(bytes);
    } catch (error) {
      // The error quotes the text at the fault.
      throw hasSecret ? new HttpError(400, "INVALID_REQUEST", "the body is not valid JSON") : error;
    }
    return JSON.parse(bytes.toString());
  });
}

/**
 * Reads a request's body, once there is memory for its declared length.
 * @param reservation grows as bytes arrive, so that a slow client holds only what it has sent.
 * @returns valid UTF-8 without a byte order mark.
 */
export async function readBody(request: IncomingMessage, bytesMax: number, reservation: Reservation): Promise<Buffer> {
  const { "content-length": length, "content-encoding": encoding = "identity" } = request.headers;
  if (Number(length) > bytesMax) throw tooLarge(bytesMax);
  if (!/^(?:identity|gzip)$/i.test(encoding)) {
    throw new HttpError(415, "UNSUPPORTED_COMPRESSION_TYPE", "the only content-encoding is gzip", {
      advice: "Use gzip, or no compression.",
    });
  }
  await reservation.waitToUpload(Number(length ?? 0));
  const source = /gzip/i.test(encoding) ? request.pipe(createGunzip()) : request;
  return toUtf8(await collect(request, source, bytesMax, reservation));
}

function collect(
  request: IncomingMessage,
  source: Readable,
  bytesMax: number,
  reservation: Reservation,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    let chunks: Buffer[] = [];
    let bytes = 0;
    const fail = (error: unknown) => {
      chunks = [];
      source.off("data", onData);
      if (source !== request) source.destroy();
      // The rest is discarded, because a client that is still sending may not read the response.
      request.unpipe().resume();
      reject(error);
    };
    const onData = (chunk: Buffer) => {
      try {
        bytes += chunk.length;
        if (bytes > bytesMax) throw tooLarge(bytesMax);
        // Tiny chunks cost more than their bytes.
        reservation.grow(chunk.length + 128);
        chunks.push(chunk);
      } catch (error) {
        fail(error);
      }
    };
    const onClose = () => request.complete || fail(new HttpError(400, "NETWORK_EXCEPTION", "the body is incomplete"));
    if (request.destroyed) return fail(new HttpError(400, "NETWORK_EXCEPTION", "the connection has closed"));
    request.once("close", onClose);
    source.on("data", onData).once("end", () => resolve(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)));
    source.once("error", (error) =>
      fail(new HttpError(400, "INVALID_REQUEST", `the body cannot be read: ${error.message}`)),
    );
  });
}

function toUtf8(bytes: Buffer): Buffer {
  if (encodingOf(bytes) !== "utf-8") {
    const text = tryDecodeFile(bytes);
    if (text === undefined) throw notText("UTF-16");
    return Buffer.from(text);
  }
  const mark = bytes.length < 2 ? 0 : bytes.readUInt16BE(0);
  if (isUtf8(bytes)) return mark === 0xefbb && bytes[2] === 0xbf ? bytes.subarray(3) : bytes;
  if (mark === 0x1f8b)
    throw new HttpError(400, "INVALID_REQUEST", "the body is gzip data", {
      advice: "Add the header content-encoding: gzip.",
    });
  throw notText("UTF-8");
}

function notText(encoding: string): HttpError {
  const advice = 'Convert the text to UTF-8. Write binary data as {"b64":"…"}.';
  return new HttpError(400, "INVALID_REQUEST", `the body is not valid ${encoding}`, { advice });
}

function tooLarge(bytesMax: number, advice = "Split the data over several requests."): HttpError {
  return new HttpError(413, "MESSAGE_TOO_LARGE", `the body has more than ${bytesMax} bytes, which is the limit`, {
    advice,
  });
}
