// Maps a message's headers to a record's, and a record to MSG or HMSG. Format: docs/formats/messages.md.

import { allocateFrame, type BusMessage, readText, recordHeadersMax, writeText } from "@varve/gateway";
import { FrameError } from "@varve/listener";
import { bytesOfSubject, messageHeaders, protocolHeaderPrefix, type Subject, subjectOfBytes } from "@varve/model";
import { errorTexts } from "./errors.ts";
import { isExpressible } from "./subjects.ts";

export type Headers = (readonly [name: string, value: Uint8Array | string])[];

const ownPrefix = `${protocolHeaderPrefix}nats.`;
/** The record header that stores what follows `NATS/1.0` on the first line of a message's headers. */
const statusHeader = `${ownPrefix}status`;
/** The record header that stores how the client spelled `content-type`. */
const spellingHeader = `${ownPrefix}content-type`;
/** The record header that names the publishing connection, if that has `echo: false`. */
export const originHeader: string = `${ownPrefix}origin`;

const versionLine = "NATS/1.0";
const cr = 0x0d;
const lf = 0x0a;
const noBytes = new Uint8Array(0);

/**
 * Parses the header block of an HPUB. The values are views of `block`.
 * @throws {FrameError}
 */
export function parseHeaders(block: Uint8Array): Headers {
  const invalid = () => new FrameError(errorTexts.headers);
  const lineEnd = (start: number) => {
    const end = block.indexOf(lf, start) - 1;
    if (end < start || block.indexOf(cr, start) !== end) throw invalid();
    return end;
  };
  if (readText(block, 0, versionLine.length, versionLine) !== versionLine) throw invalid();
  const headers: Headers = [];
  let end = lineEnd(0);
  const status = trimmed(block, versionLine.length, end);
  if (status.length > 0) headers.push([statusHeader, status]);
  let spelling: string | undefined;
  for (let start = end + 2, count = 0; ; start = end + 2, count += 1) {
    end = lineEnd(start);
    if (end === start) break;
    if (count === recordHeadersMax) throw new FrameError(`${errorTexts.headers}: over ${count}`, "too-large");
    const colon = block.indexOf(0x3a, start);
    const name = colon < 0 || colon > end ? "" : readText(block, start, colon);
    if (!isHeaderName(name)) throw invalid();
    if (isReserved(name)) continue;
    const isContentType = name.length === 12 && name.toLowerCase() === messageHeaders.contentType;
    if (isContentType) spelling ??= name;
    headers.push([isContentType ? messageHeaders.contentType : name, trimmed(block, colon + 1, end)]);
  }
  if (end + 2 !== block.length) throw invalid();
  if (spelling !== undefined && spelling !== messageHeaders.contentType) headers.push([spellingHeader, spelling]);
  return headers;
}

function trimmed(bytes: Uint8Array, from: number, to: number): Uint8Array {
  let start = from;
  let end = to;
  while (start < end && (bytes[start] === 0x20 || bytes[start] === 0x09)) start += 1;
  while (start < end && (bytes[end - 1] === 0x20 || bytes[end - 1] === 0x09)) end -= 1;
  return bytes.subarray(start, end);
}

/** Whether NATS can carry this header name: printable ASCII without a colon. */
function isHeaderName(name: string): boolean {
  for (let at = 0; at < name.length; at += 1) {
    const code = name.charCodeAt(at);
    if (code <= 0x20 || code >= 0x7f || code === 0x3a) return false;
  }
  return name !== "";
}

function isReserved(name: string): boolean {
  return name.startsWith(protocolHeaderPrefix) || name === messageHeaders.replyTo;
}

/**
 * An encoded MSG or HMSG in two parts, which all subscriptions share. Each subscription's id is sent between the
 * parts.
 */
export interface MessageFrame {
  readonly head: Uint8Array;
  readonly tail: Uint8Array;
}

/** Encodes a message as MSG, which has no headers. NATS must be able to carry its subject. */
export function encodePlain(message: BusMessage): MessageFrame {
  return encodeFrame(message, "");
}

/** Encodes a message as HMSG, or as MSG if the record has no header that NATS can carry. */
export function encodeWithHeaders(message: BusMessage): MessageFrame {
  // Clients take the first three characters as the code without checking that they are there.
  const status = ownHeader(message, statusHeader)?.match(/^\d{3}.*/s)?.[0];
  const spelling = ownHeader(message, spellingHeader);
  let lines = "";
  for (const { key, value } of message.record.headers) {
    if (isReserved(key) || !isHeaderName(key) || hasLineBreak(value ?? noBytes)) continue;
    const name = key === messageHeaders.contentType && spelling?.toLowerCase() === key ? spelling : key;
    lines += `${name}: ${subjectOfBytes(value ?? noBytes)}\r\n`;
  }
  if (lines === "" && status === undefined) return message.encoded(encodePlain);
  return encodeFrame(message, `${versionLine}${status === undefined ? "" : ` ${status}`}\r\n${lines}\r\n`);
}

export function originOf(message: BusMessage): string | undefined {
  return ownHeader(message, originHeader);
}

/** Reads one of the gateway's own record headers. Any producer can write these, so they are checked like the others. */
function ownHeader({ record }: BusMessage, name: string): string | undefined {
  const value = record.headers.findLast(({ key }) => key === name)?.value ?? undefined;
  return value === undefined || hasLineBreak(value) ? undefined : subjectOfBytes(value);
}

function hasLineBreak(value: Uint8Array): boolean {
  return value.includes(cr) || value.includes(lf);
}

function encodeFrame(message: BusMessage, headerBlock: string): MessageFrame {
  const { subject, record } = message;
  const payload = record.value ?? noBytes;
  const replyTo = record.headers.length === 0 ? undefined : message.replyTo;
  const reply = replyTo !== undefined && isExpressible(replyTo) ? ` ${replyTo}` : "";
  const verb = headerBlock === "" ? "MSG " : "HMSG ";
  const sizes =
    headerBlock === "" ? `${payload.length}` : `${headerBlock.length} ${headerBlock.length + payload.length}`;
  const head = allocateFrame(verb.length + subject.length + 1);
  writeText(head, writeText(head, writeText(head, 0, verb), subject), " ");
  const tail = allocateFrame(reply.length + 1 + sizes.length + 2 + headerBlock.length + payload.length + 2);
  let at = writeText(tail, writeText(tail, writeText(tail, 0, reply), " "), sizes);
  at = writeText(tail, writeText(tail, at, "\r\n"), headerBlock);
  tail.set(payload, at);
  writeText(tail, at + payload.length, "\r\n");
  return { head, tail };
}

export function noRespondersFrame(replyTo: Subject): MessageFrame {
  return { head: bytesOfSubject(`HMSG ${replyTo} `), tail: bytesOfSubject(` 16 16\r\n${versionLine} 503\r\n\r\n\r\n`) };
}
