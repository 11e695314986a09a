// A unary RPC in terms of values. values.gen.ts has one for each method of the .proto files.

import type { MessageCodec, MethodCodec } from "@varve/proto";
import { bounded } from "../admin/values.ts";

/** The most elements of repeated fields, by their name at any depth of a message. */
export type Bounds<List extends string = string> = { readonly [Name in List]?: number };

/** Encodes and decodes one protobuf message type. `List` names the message's repeated fields. */
export interface ValueCodec<Input, Value, List extends string> {
  encode(value: Input): Uint8Array;
  /**
   * Decodes and validates a message.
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

export function rpc<A, B, C, D, RequestInput, Request, ResponseInput, Response>(
  { path, request, response }: MethodCodec<A, B, C, D>,
  toRequest: (message: B, bounds: Bounds) => Request,
  fromRequest: (value: RequestInput) => A,
  toResponse: (message: D, bounds: Bounds) => Response,
  fromResponse: (value: ResponseInput) => C,
): Rpc<ValueCodec<RequestInput, Request, string>, ValueCodec<ResponseInput, Response, string>> {
  return {
    path,
    request: valueCodec(request, toRequest, fromRequest),
    response: valueCodec(response, toResponse, fromResponse),
  };
}

function valueCodec<MessageInput, Message, Input, Value>(
  codec: MessageCodec<MessageInput, Message>,
  toValue: (message: Message, bounds: Bounds) => Value,
  fromValue: (value: Input) => MessageInput,
): ValueCodec<Input, Value, string> {
  return {
    encode: (value) => codec.encode(fromValue(value)),
    decode: (bytes, bounds) => toValue(codec.decode(bytes), bounds),
  };
}

export function withinBound<T>(items: readonly T[], field: string, max: number | undefined): readonly T[] {
  return max === undefined ? items : bounded(items, field, max);
}
