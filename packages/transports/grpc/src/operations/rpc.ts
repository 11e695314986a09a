// A unary RPC in terms of values. value-types.gen.ts has its types for each method of the .proto files.

import { decodeWith, encodeWith, type MethodCodec, type Table } from "@varve/proto";
import { type Bounds, valueCoderOf } from "./value-coder.ts";

/** Encodes and decodes one protobuf message type. `List` names the message's repeated fields. */
export interface ValueCodec<Input, Value, List extends string> {
  encode(value: Input): Uint8Array;
  /**
   * Decodes and validates a message. `bytes` fields are views into it, even empty ones.
   * @throws {ClusterError} INVALID_REQUEST for a malformed message or an invalid value.
   */
  decode(bytes: Uint8Array, bounds: Bounds<List>): Value;
}

export interface Rpc<Request, Response> {
  /** The RPC's path, as in `/varve.v1.Service/Method`. */
  readonly path: string;
  readonly request: Request;
  readonly response: Response;
}

/** Returns the RPCs of a service's methods, under the names of the API's methods. */
export function rpcsOf<Service>(
  methods: Readonly<Record<Capitalize<keyof Service & string>, MethodCodec<never, unknown, never, unknown>>>,
): Service {
  const entries = Object.entries<MethodCodec<never, unknown, never, unknown>>(methods).map(
    ([name, { path, request, response }]) => [
      name.charAt(0).toLowerCase() + name.slice(1),
      { path, request: valueCodec(request.table), response: valueCodec(response.table) },
    ],
  );
  return Object.fromEntries(entries);
}

function valueCodec(table: Table): ValueCodec<unknown, unknown, string> {
  return {
    encode: (value) => encodeWith(valueCoderOf(table), value),
    decode: (bytes, bounds) => decodeWith(valueCoderOf(table), table, bytes, bounds),
  };
}
