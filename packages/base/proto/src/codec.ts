// Encodes and decodes plain messages, which have the names and types of the .proto files. The caller must bound a
// message's size.

import { type Coder, compileOnce, decodeWith, encodeWith, enter, Layout, type Reader } from "./layout.ts";
import type { Table } from "./table.ts";

export interface MessageCodec<Input, Output> {
  readonly table: Table;
  /** Encodes a message as Protobuf, omitting absent fields. The caller owns the returned bytes. */
  encode(message: Input): Uint8Array;
  /**
   * Decodes a Protobuf message. Skips unknown fields and fills in defaults. `bytes` fields are views into
   * `message`. An int64 beyond ±2^53 loses precision, so callers must check for a safe integer.
   * @throws {ClusterError} INVALID_REQUEST for a malformed message.
   */
  decode(message: Uint8Array): Output;
}

/** The path and codecs of a gRPC method. Between nodes, `request` covers the `content` of a `CallerMessage`. */
export interface MethodCodec<RequestInput, Request, ResponseInput, Response> {
  /** The method's gRPC path, `/package.Service/Method`. */
  readonly path: string;
  readonly request: MessageCodec<RequestInput, Request>;
  readonly response: MessageCodec<ResponseInput, Response>;
}

type Fields = Record<string, unknown>;

const coderOf: (table: Table) => Coder<void> = compileOnce(({ fields }) => {
  const layout = new Layout(fields);
  const parts = layout.fields.map((wire) => {
    const { name, type, label, oneof } = fields[wire.index]!;
    const nested = typeof type === "string" ? undefined : coderOf(type);
    const read = (reader: Reader, slot: unknown) => (nested ? nested.read(enter(reader, slot)) : slot);
    return { wire, name, label, oneof, read, write: (nested ?? wire.scalar).write };
  });
  return {
    read(reader) {
      const slots = layout.scan(reader);
      const message: Fields = {};
      for (const { wire, name, label, oneof, read } of parts) {
        const slot = slots[wire.index];
        if (wire.isList) {
          const list = ((slot ?? []) as unknown[]).map((element) => read(reader, element)) as Fields[];
          message[name] = label === "map" ? Object.fromEntries(list.map(({ key, value }) => [key, value])) : list;
        } else if (slot !== undefined) {
          message[name] = read(reader, slot);
          if (oneof !== undefined) message[oneof] = name;
        } else if (label === undefined) message[name] = wire.scalar.initial ?? null;
      }
      return message;
    },
    write(writer, message: Fields) {
      for (const { wire, name, label, write } of parts) {
        const field = message[name];
        const entries = label === "map" && field && Object.entries(field).map(([key, value]) => ({ key, value }));
        wire.write(writer, entries || field, write);
      }
    },
  };
});

export function messageCodec<Input extends object, Output extends object>(table: Table): MessageCodec<Input, Output> {
  return {
    table,
    encode: (message) => encodeWith(coderOf(table), message),
    decode: (bytes) => decodeWith(coderOf(table), table, bytes, undefined) as Output,
  };
}

/** Builds the codecs of one gRPC service's methods from the tables of their messages. methods.gen.ts calls it. */
export function methodCodecs<Methods>(
  service: string,
  methods: Readonly<Record<string, readonly [request: Table, response: Table]>>,
): Methods {
  const entries = Object.entries(methods).map(([name, [request, response]]) => [
    name,
    { path: `/${service}/${name}`, request: messageCodec(request), response: messageCodec(response) },
  ]);
  return Object.fromEntries(entries);
}
