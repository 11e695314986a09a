// What servers write to the topic, and its encoding. This is a stored format: docs/reference/socket-io.md.

import type { BroadcastFlags, Room } from "socket.io-adapter";

/**
 * The recipients of a broadcast: the sockets in any of `rooms` (or all, if it is empty) that are in none of
 * `except`.
 */
export interface Audience {
  readonly rooms: readonly Room[];
  readonly except: readonly Room[];
}

/**
 * A range of topic offsets with no packet for a socket: those above `sent` and below `next`. `sent` is -1 before
 * its first packet.
 */
export type QuietRange = [sent: number, next: number];

export interface Session {
  readonly type: "session";
  readonly pid: string;
  readonly sid: string;
  /**
   * The topic offset of the "claim" record by which the current server took over the session, or -1 if the session
   * began there. It fences the previous server's records.
   */
  readonly epoch: number;
  /** The state of the session's socket. An "ended" session cannot be recovered. */
  readonly state: "connected" | "disconnected" | "ended";
  readonly rooms: readonly Room[];
  /**
   * The offset ranges without a packet for this socket, oldest first, since `rooms` last changed. Recovery skips
   * them.
   */
  readonly quiet: readonly QuietRange[];
  readonly data?: unknown;
}

/** A message to which every other Socket.IO server responds, even if it lacks the namespace. */
export type Request =
  | ({ readonly type: "broadcast-with-ack"; readonly args: unknown[]; readonly flags: BroadcastFlags } & Audience)
  | ({ readonly type: "fetch-sockets" } & Audience)
  | { readonly type: "server-emit-with-ack"; readonly args: unknown[] };

/** A server's response to a request. `to` and `request` are the request's `server` and `sequence`. */
export type Response = { readonly to: string; readonly request: number } & (
  | { readonly type: "response"; readonly values: readonly unknown[]; readonly error?: string }
  | { readonly type: "client-ack"; readonly value?: unknown }
);

export type Command =
  | ({ readonly type: "broadcast"; readonly args: unknown[]; readonly flags: BroadcastFlags } & Audience)
  | ({ readonly type: "join" | "leave"; readonly changed: Room[] } & Audience)
  | ({ readonly type: "disconnect"; readonly close: boolean } & Audience)
  | { readonly type: "server-emit"; readonly args: unknown[] };

export type Body =
  | Command
  | Request
  | Response
  | Session
  | { readonly type: "heartbeat"; readonly startedAtMs: number }
  | { readonly type: "goodbye" }
  /** Claims a session: its client has reconnected to the server that sends this. */
  | { readonly type: "claim"; readonly pid: string }
  /** An earlier broadcast to this audience may be missing from the log. */
  | ({ readonly type: "gap" } & Audience);

export type Message = Body & { readonly namespace: string; readonly server: string; readonly sequence: number };

/** An encoded message. The sender's later changes to its arguments do not reach it. */
export interface Outgoing {
  readonly namespace: string;
  readonly sequence: number;
  readonly value: Uint8Array;
}

const formatVersion = 1;

type Path = readonly (string | number)[];

/**
 * Encodes a message as JSON. Binary values become nulls; their bytes follow a zero byte, and `binary` lists their
 * paths and sizes.
 * @throws as `JSON.stringify`, or a RangeError for a circular value.
 */
export function encode(message: object): Buffer {
  const binary: [Path, number][] = [];
  const parts: Uint8Array[] = [];
  const path: (string | number)[] = [];

  /** Moves the binary values out of `value`, and replaces them by nulls. Copies only the objects that contain one. */
  function extract(value: unknown): unknown {
    if (typeof value !== "object" || value === null) return value;
    const bytes = bytesOf(value);
    if (bytes !== undefined) {
      binary.push([[...path], bytes.length]);
      parts.push(bytes);
      return null;
    }
    const { toJSON } = value as { toJSON?: unknown };
    const plain = (typeof toJSON === "function" ? toJSON.call(value) : value) as Record<string | number, unknown>;
    if (typeof plain !== "object" || plain === null) return value;
    let copy: typeof plain | undefined;
    for (const key of Array.isArray(plain) ? plain.keys() : Object.keys(plain)) {
      const found = parts.length;
      path.push(key);
      const child = extract(plain[key]);
      path.pop();
      if (parts.length === found) continue;
      copy ??= (Array.isArray(plain) ? [...plain] : { ...plain }) as typeof plain;
      copy[key] = child;
    }
    return copy ?? value;
  }

  const fields = { v: formatVersion, ...(extract(message) as object) };
  if (parts.length === 0) return Buffer.from(JSON.stringify(fields));
  return Buffer.concat([Buffer.from(`${JSON.stringify({ ...fields, binary })}\0`), ...parts]);
}

function bytesOf(value: object): Uint8Array | undefined {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  return value instanceof ArrayBuffer ? new Uint8Array(value) : undefined;
}

/** Decodes a record's value into a message that shares no memory with it. Undefined if it is not a valid message. */
export function decode(value: Uint8Array): Message | undefined {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  const zeroAt = bytes.indexOf(0);
  try {
    const fields = JSON.parse(bytes.toString("utf8", 0, zeroAt < 0 ? bytes.length : zeroAt));
    if (!isMessage(fields)) return undefined;
    let at = zeroAt + 1;
    for (const [path, size] of (fields.binary ?? []) as [Path, number][]) {
      const parent = path.slice(0, -1).reduce(ownField, fields) as Record<string | number, unknown>;
      if (ownField(parent, path.at(-1)!) !== null || !(size >= 0 && at + size <= bytes.length)) return undefined;
      parent[path.at(-1)!] = Buffer.from(bytes.subarray(at, at + size));
      at += size;
    }
    return fields as unknown as Message;
  } catch {
    return undefined;
  }
}

function ownField(parent: unknown, key: string | number): unknown {
  return Object.hasOwn(parent as object, key) ? (parent as Record<string | number, unknown>)[key] : undefined;
}

type Shape = Readonly<Record<string, (field: unknown) => boolean>>;

const text = (field: unknown): boolean => typeof field === "string";
const integer = Number.isSafeInteger;
const list = Array.isArray;
const ranges = (field: unknown): boolean =>
  list(field) && field.every((range) => list(range) && integer(range[0]) && integer(range[1]));
const audience: Shape = { rooms: list, except: list };
const broadcast: Shape = { ...audience, args: list, flags: (field) => typeof field === "object" && field !== null };
const envelope: Shape = { v: (field) => field === formatVersion, namespace: text, server: text, sequence: integer };

const shapes: { readonly [Type in Body["type"]]: Shape } = {
  broadcast,
  "broadcast-with-ack": broadcast,
  join: { ...audience, changed: list },
  leave: { ...audience, changed: list },
  disconnect: audience,
  "fetch-sockets": audience,
  "server-emit": { args: list },
  "server-emit-with-ack": { args: list },
  response: { to: text, request: integer, values: list },
  "client-ack": { to: text, request: integer },
  session: { pid: text, sid: text, epoch: integer, state: text, rooms: list, quiet: ranges },
  heartbeat: { startedAtMs: integer },
  goodbye: {},
  claim: { pid: text },
  gap: audience,
};

function isMessage(fields: Record<string, unknown>): boolean {
  const shape = ownField(shapes, fields.type as string) as Shape | undefined;
  return shape !== undefined && fits(fields, envelope) && fits(fields, shape);
}

function fits(fields: Record<string, unknown>, shape: Shape): boolean {
  for (const name in shape) if (!shape[name]!(fields[name])) return false;
  return true;
}
