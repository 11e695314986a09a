// Encodes an HTTP/1.1 response.

import { encodeUtf8 } from "@varve/model";
import type { HttpResponse } from "./contract.ts";
import { httpIdleMsMax } from "./limits.ts";

const reasons: Readonly<Record<number, string>> = {
  200: "OK",
  201: "Created",
  204: "No Content",
  400: "Bad Request",
  401: "Unauthorized",
  403: "Forbidden",
  404: "Not Found",
  405: "Method Not Allowed",
  408: "Request Timeout",
  409: "Conflict",
  413: "Content Too Large",
  415: "Unsupported Media Type",
  417: "Expectation Failed",
  422: "Unprocessable Content",
  429: "Too Many Requests",
  431: "Request Header Fields Too Large",
  500: "Internal Server Error",
  501: "Not Implemented",
  503: "Service Unavailable",
  505: "HTTP Version Not Supported",
};
const keepAlive = `connection: keep-alive\r\nkeep-alive: timeout=${httpIdleMsMax / 1000}\r\n`;
/**
 * Matches the characters that a response header must not have. A line break in a value would let its source forge
 * a response.
 */
const unsafeCharacters = /[^\t -~]/g;

export const continueResponse: Uint8Array = encodeUtf8("HTTP/1.1 100 Continue\r\n\r\n");

/**
 * Encodes an HTTP response.
 * @returns the head, and then the body if there is one to send.
 */
export function encodeResponse(
  { status, headers = {}, body = "" }: HttpResponse,
  { isHead, keepsAlive }: { readonly isHead: boolean; readonly keepsAlive: boolean },
): Uint8Array[] {
  const content = typeof body === "string" ? encodeUtf8(body) : body;
  const hasContent = status !== 204 && status !== 304;
  let head = `HTTP/1.1 ${status} ${reasons[status] ?? ""}\r\n`;
  for (const [name, value] of Object.entries(headers)) head += `${name}: ${value.replace(unsafeCharacters, "?")}\r\n`;
  if (hasContent) head += `content-length: ${content.length}\r\n`;
  const first = encodeUtf8(`${head}${keepsAlive ? keepAlive : "connection: close\r\n"}\r\n`);
  return isHead || !hasContent || content.length === 0 ? [first] : [first, content];
}
