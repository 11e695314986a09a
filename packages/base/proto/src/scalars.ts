// Reads and writes each scalar type with protobufjs's reader and writer.

import protobuf from "protobufjs/minimal.js";
import type { ScalarType } from "./table.ts";

export const wireTypes = { varint: 0, fixed64: 1, delimited: 2, fixed32: 5 } as const;

export interface Scalar<Value = unknown> {
  readonly wireType: number;
  /** The value of an unset field. */
  readonly initial: Value;
  read(reader: protobuf.Reader): Value;
  write(writer: protobuf.Writer, value: Value): unknown;
}

const { varint, fixed64, delimited, fixed32 } = wireTypes;
const { LongBits } = protobuf.util;

function scalar<Value>(
  wireType: number,
  initial: Value,
  read: Scalar<Value>["read"],
  write: Scalar<Value>["write"],
): Scalar {
  return { wireType, initial, read, write };
}

/** Returns a view of the reader's buffer. protobufjs's own `bytes` returns a `Buffer` for an empty field. */
function readBytes(reader: protobuf.Reader): Uint8Array {
  const length = reader.uint32();
  const start = reader.pos;
  return reader.buf.subarray(start, reader.skip(length).pos);
}

export const scalars: Readonly<Record<ScalarType, Scalar>> = {
  bool: scalar(
    varint,
    false as boolean,
    (from) => from.bool(),
    (to, value) => to.bool(value),
  ),
  bytes: scalar<Uint8Array>(delimited, new Uint8Array(0), readBytes, (to, value) => to.bytes(value)),
  double: scalar(
    fixed64,
    0,
    (from) => from.double(),
    (to, value) => to.double(value),
  ),
  int32: scalar(
    varint,
    0,
    (from) => from.int32(),
    (to, value) => to.int32(value),
  ),
  int64: scalar(
    varint,
    0,
    (from) => LongBits.from(from.int64()).toNumber(),
    (to, value) => to.int64(value),
  ),
  sfixed32: scalar(
    fixed32,
    0,
    (from) => from.sfixed32(),
    (to, value) => to.sfixed32(value),
  ),
  sint32: scalar(
    varint,
    0,
    (from) => from.sint32(),
    (to, value) => to.sint32(value),
  ),
  string: scalar(
    delimited,
    "",
    (from) => from.string(),
    (to, value) => to.string(value),
  ),
  uint32: scalar(
    varint,
    0,
    (from) => from.uint32(),
    (to, value) => to.uint32(value),
  ),
  uint64: scalar(
    varint,
    0,
    (from) => LongBits.from(from.uint64()).toNumber(true),
    (to, value) => to.uint64(value),
  ),
};
