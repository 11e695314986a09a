// Wraps a generated message class in a typed codec. The caller must bound the message size;
// protobufjs bounds the nesting depth at 100.

import { ClusterError } from "@varve/model";
import protobuf from "protobufjs/minimal.js";

export interface MessageCodec<Input, Output> {
  /** Encodes a message as Protobuf, omitting absent fields. The caller owns the returned bytes. */
  encode(message: Input): Uint8Array;
  /**
   * Decodes a Protobuf message. Skips unknown fields and fills in defaults. `bytes` fields are views into
   * `message`. An int64 beyond ±2^53 loses precision, so callers must check for a safe integer.
   * @throws {ClusterError} INVALID_REQUEST for a malformed message.
   */
  decode(message: Uint8Array): Output;
}

/**
 * The path and codecs of a gRPC method whose messages go through protobufjs. Between nodes, `request` covers the
 * `content` of a `CallerMessage`.
 */
export interface MethodCodec<RequestInput, Request, ResponseInput, Response> {
  /** The method's gRPC path, `/package.Service/Method`. */
  readonly path: string;
  readonly request: MessageCodec<RequestInput, Request>;
  readonly response: MessageCodec<ResponseInput, Response>;
}

/** The static methods of a pbjs message class. */
interface GeneratedMessage {
  encode(message: object): { finish(): Uint8Array };
  decode(reader: protobuf.Reader): object;
  toObject(message: object, options: protobuf.IConversionOptions): object;
}

const plainForm: protobuf.IConversionOptions = { longs: Number, defaults: true, oneofs: true };

/**
 * Wraps a generated protobufjs class in a typed codec.
 * @param generated a message class of messages.gen.ts.
 * @param name used in error messages.
 */
export function messageCodec<Input extends object, Output extends object>(
  generated: unknown,
  name: string,
): MessageCodec<Input, Output> {
  const messageClass = generated as GeneratedMessage;
  return {
    encode: (message) => messageClass.encode(message).finish(),
    decode(message) {
      try {
        // Always use the plain reader: protobufjs's BufferReader accepts truncated strings.
        return messageClass.toObject(messageClass.decode(new protobuf.Reader(message)), plainForm) as Output;
      } catch (error) {
        throw new ClusterError(
          "INVALID_REQUEST",
          `not a ${name}: ${error instanceof Error ? error.message : String(error)}`,
          {
            cause: error,
          },
        );
      }
    },
  };
}

/** Builds the codecs of one gRPC service's methods from the names of their messages. methods.gen.ts calls it. */
export function methodCodecs<Table>(
  service: string,
  messages: Readonly<Record<string, unknown>>,
  methods: Readonly<Record<string, readonly [request: string, response: string]>>,
): Table {
  const codec = (name: string) => messageCodec(messages[name], name);
  const entries = Object.entries(methods).map(([name, [request, response]]) => [
    name,
    { path: `/${service}/${name}`, request: codec(request), response: codec(response) },
  ]);
  return Object.fromEntries(entries);
}
