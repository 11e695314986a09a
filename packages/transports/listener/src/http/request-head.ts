// Parses a request line and its header fields. Source: RFC 9112. Whatever a proxy might read
// differently is rejected, since that is how requests are smuggled.

import { subjectOfBytes } from "@varve/model";
import { httpFieldsMax, httpHeadBytesMax } from "./limits.ts";

/** The error for a malformed HTTP request. It ends the connection, since the start of the next request is unknown. */
export class RequestError extends Error {
  override readonly name = "RequestError";
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export interface RequestHead {
  readonly method: string;
  readonly target: string;
  readonly headers: ReadonlyMap<string, string>;
  readonly bodyBytes: number | "chunked";
  readonly keepsAlive: boolean;
  readonly expectsContinue: boolean;
}

export const cr = 13;
export const lf = 10;
const requestLine = /^([\w!#$%&'*+.^`|~-]+) ([!-~]+) HTTP\/(\d\.\d)$/;
const fieldLine = /^[\w!#$%&'*+.^`|~-]+:[\t -~\x80-\xff]*$/;
const absoluteTarget = /^https?:\/\/([^/?#@]+)(\/.*)?$/i;
const hostField = /^[\w.:[\]%~-]*$/;
const singleFields = new Set(["host", "content-length", "transfer-encoding", "authorization", "content-type"]);

/**
 * Finds the end of a request's head.
 * @param from skips bytes that an earlier call has searched.
 * @returns the index after the empty line that ends the head, or -1 if it has not arrived.
 * @throws {RequestError}
 */
export function findHeadEnd(bytes: Uint8Array, from: number): number {
  const first = bytes[0] as number;
  if (first < 0x21 || first > 0x7e)
    throw new RequestError(400, "this is not an HTTP/1.1 request; does the client use TLS on a plaintext port?");
  for (let at = bytes.indexOf(lf, from); at >= 0 && at < httpHeadBytesMax; at = bytes.indexOf(lf, at + 1)) {
    if (bytes[at - 1] !== cr) throw new RequestError(400, "a line must end with CR LF");
    if (bytes[at - 2] === lf) return at + 1;
  }
  if (bytes.length < httpHeadBytesMax) return -1;
  throw new RequestError(431, `the request line and headers exceed ${httpHeadBytesMax} bytes`);
}

/**
 * Parses a request's line and headers.
 * @param bytes end with the empty line.
 * @throws {RequestError}
 */
export function parseHead(bytes: Uint8Array): RequestHead {
  const [line = "", ...fields] = subjectOfBytes(bytes.subarray(0, -4)).split("\r\n");
  const [, method, target, version] = requestLine.exec(line) ?? [];
  if (method === undefined || target === undefined) throw new RequestError(400, "the request line is malformed");
  if (version !== "1.1" && version !== "1.0") throw new RequestError(505, "this listener serves HTTP/1.1");
  // A proxy reads what follows a CONNECT as a tunnel's bytes.
  if (method === "CONNECT") throw new RequestError(501, "this listener is not a proxy");
  const isModern = version === "1.1";
  const headers = parseFields(fields);
  const host = headers.get("host");
  if (host === undefined ? isModern : !hostField.test(host))
    throw new RequestError(400, "the Host header is missing or malformed");
  const expectation = isModern ? headers.get("expect")?.toLowerCase() : undefined;
  if (expectation !== undefined && expectation !== "100-continue")
    throw new RequestError(417, "the only supported expectation is 100-continue");
  const options = headers.get("connection")?.toLowerCase().split(",").map(trim) ?? [];
  return {
    method,
    target: originFormOf(target, host),
    headers,
    bodyBytes: bodyBytesOf(headers, isModern),
    keepsAlive: !options.includes("close") && (isModern || options.includes("keep-alive")),
    expectsContinue: expectation !== undefined,
  };
}

/**
 * Validates a header line.
 * @throws {RequestError} also for a folded line, or white space before the colon.
 */
export function checkField(line: string): void {
  if (!fieldLine.test(line)) throw new RequestError(400, "a header field is malformed");
}

function parseFields(lines: readonly string[]): Map<string, string> {
  if (lines.length > httpFieldsMax) throw new RequestError(431, `the request has over ${httpFieldsMax} headers`);
  const headers = new Map<string, string>();
  for (const line of lines) {
    checkField(line);
    const colon = line.indexOf(":");
    const name = line.slice(0, colon).toLowerCase();
    const value = trim(line.slice(colon + 1));
    const earlier = headers.get(name);
    if (earlier !== undefined && singleFields.has(name)) throw new RequestError(400, `the ${name} header is repeated`);
    headers.set(name, earlier === undefined ? value : `${earlier},${value}`);
  }
  return headers;
}

function originFormOf(target: string, host: string | undefined): string {
  if (target.startsWith("/")) return target;
  const [, authority, path = "/"] = absoluteTarget.exec(target) ?? [];
  if (authority !== undefined && authority.toLowerCase() === host?.toLowerCase()) return path;
  throw new RequestError(400, "the request target must be a path, or a URL on the request's Host");
}

function bodyBytesOf(headers: ReadonlyMap<string, string>, isModern: boolean): RequestHead["bodyBytes"] {
  const length = headers.get("content-length");
  const coding = headers.get("transfer-encoding");
  if (coding === undefined) {
    if (length === undefined || /^\d{1,15}$/.test(length)) return Number(length ?? 0);
    throw new RequestError(400, "Content-Length is malformed");
  }
  if (length !== undefined || !isModern)
    throw new RequestError(400, "Transfer-Encoding needs HTTP/1.1 and excludes Content-Length");
  if (coding.toLowerCase() !== "chunked") throw new RequestError(501, "the only transfer coding is chunked");
  return "chunked";
}

/** Trims HTTP white space. `String.trim` would also remove the byte 0xA0. */
function trim(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && text.charCodeAt(start) <= 0x20) start += 1;
  while (end > start && text.charCodeAt(end - 1) <= 0x20) end -= 1;
  return text.slice(start, end);
}
