// Derives a record's key, value and headers from its number, so that a reader can verify every byte
// without remembering what was sent.

import type { Value } from "./history.ts";

export interface SentRecord {
  readonly key: string | null;
  readonly value: string | null;
  readonly headers: readonly (readonly [key: string, value: string | null])[];
}

export interface ReadRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

/** Distinct record keys. */
const keyCount = 24;
const idHeader = "id";
const text = new TextDecoder();

export function recordOf(value: Value, paddingBytesMax: number): SentRecord {
  const draw = mix(value);
  const key = draw % 5 === 0 ? null : keyOf(draw);
  const padding = paddingBytesMax === 0 ? "" : paddingOf(draw, mix(draw) % (paddingBytesMax + 1));
  // The number is usually in the value. Putting it in a header allows empty and null values.
  if (draw % 7 !== 0) return { key, value: `v#${value};${padding}`, headers: draw % 3 === 0 ? extraHeaders(draw) : [] };
  const body = draw % 2 === 0 ? padding : draw % 3 === 0 ? "" : null;
  return { key, value: body, headers: [[idHeader, `v#${value};`], ...extraHeaders(draw)] };
}

/** Extracts the record's number; undefined if `recordOf` did not generate the record. */
export function numberOf(record: ReadRecord): Value | undefined {
  const header = record.headers.find(({ key }) => key === idHeader)?.value;
  const found = /^v#(\d+);/.exec(text.decode((header ?? record.value ?? new Uint8Array(0)).subarray(0, 24)))?.[1];
  return found === undefined ? undefined : Number(found);
}

/** Describes how the record differs from the one generated for `value`, if it does. */
export function differenceOf(record: ReadRecord, value: Value, paddingBytesMax: number): string | undefined {
  const sent = recordOf(value, paddingBytesMax);
  if (!isSame(record.key, sent.key)) return `value ${value}: wrong key`;
  if (!isSame(record.value, sent.value)) return `value ${value}: wrong value`;
  if (record.headers.length !== sent.headers.length)
    return `value ${value}: ${record.headers.length} headers, ${sent.headers.length} were sent`;
  for (const [at, [key, body]] of sent.headers.entries()) {
    const header = record.headers[at];
    if (header?.key !== key || !isSame(header.value, body)) return `value ${value}: wrong header ${at}`;
  }
  return undefined;
}

function keyOf(draw: number): string {
  return `key-${draw % keyCount}`;
}

function extraHeaders(draw: number): readonly (readonly [string, string | null])[] {
  return draw % 11 === 0
    ? [
        ["source", `n${draw % 9}`],
        ["source", null],
        ["", ""],
      ]
    : [];
}

/** Half of all paddings are compressible. */
function paddingOf(draw: number, bytes: number): string {
  if (draw % 2 === 0) return "varve ".repeat(bytes / 6 + 1).slice(0, bytes);
  const turns = Math.floor(bytes / noise.length);
  const from = draw % (noise.length - (bytes % noise.length));
  return noise.repeat(turns) + noise.slice(from, from + (bytes % noise.length));
}

/** Poorly compressible text. Precomputed, because records are regenerated on every read. */
const noise = noiseOf(65_536);

function noiseOf(length: number): string {
  const parts: string[] = [];
  for (let at = 0, state = 1; at < length; at += parts.at(-1)!.length) {
    state = mix(state + 1);
    parts.push(state.toString(36));
  }
  return parts.join("").slice(0, length);
}

function isSame(bytes: Uint8Array | null, sent: string | null): boolean {
  if (bytes === null || sent === null) return bytes === null && sent === null;
  return bytes.length === sent.length && text.decode(bytes) === sent;
}

/** A 31-bit hash: MurmurHash3's fmix32. */
function mix(value: number): number {
  let bits = value | 0;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) & 0x7fffffff;
}
