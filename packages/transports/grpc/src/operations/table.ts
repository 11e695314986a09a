// The operation table's rows, and what derives from them. Each other file in this directory has the rows of
// one API. A row joins the API method and the RPC of its name:
//
//   deleteQueue: {
//     route: "forward to coordinator",
//     request: ["groupId", "topics", "ifOwner"],     the request's field for each argument
//     bounds: { topicIds: entriesMax },
//     result: "nothing",
//   },
//
// Fields are those of value-types.gen.ts, where ids, offsets, maps and outcomes already have their API types.

import type { NodeId } from "@varve/model";
import type { Rpc, ValueCodec } from "./rpc.ts";
import type { Bounds } from "./value-coder.ts";

/** The node to which the caller must send the call. "broker" is the one that the request names. */
type DirectRoute = "any" | "broker" | "leader" | "coordinator" | "controller";
/** The route of a call that any broker accepts and forwards. The cluster listener serves it too. */
type ForwardRoute = "forward to leader" | "forward to coordinator" | "forward to controller";

/** The fields of a message that can carry a `T` both ways. "*" is the whole message. */
type Field<T, Input, Value> =
  | { [Name in keyof Value & keyof Input]: Carries<T, Input[Name], Value[Name], Name> }[keyof Value & keyof Input]
  | Carries<T, Input, Value, "*">;
type Carries<T, Input, Value, Name> = [T, Value] extends [Input, T] ? Name : never;

/** Converts between a call's arguments and its request, if they are not just fields of the request. */
export interface RequestConversion<Args extends readonly unknown[], Input, Value> {
  readonly decode: (request: Value) => Args;
  readonly encode: (...args: Args) => Input;
}

/** Converts between a call's result and its response, if it is not just a field of the response. */
export interface ResultConversion<Result, Input, Value> {
  readonly decode: (response: Value) => Result;
  readonly encode: (result: Result) => Input;
}

/**
 * Which message of a call has a `batches` field that is passed in pooled buffers without a copy, and that field's
 * number.
 */
export interface Bulk {
  readonly in: "request" | "response";
  readonly fieldNumber: number;
}

/** The options of an operation that do not depend on its messages. `Args` omits the signal. */
interface Behaviour<Args extends readonly unknown[], Result> {
  readonly route: DirectRoute | ForwardRoute;
  /** Runs on the caller's side in place of a single `call`, to split a request or check its result. */
  readonly send?: (call: (...args: Args) => Promise<Result>, ...args: Args) => Promise<Result>;
  /** For a long poll: how much longer than other calls a client waits. */
  readonly waitMs?: (...args: Args) => number;
  /** Set for a long poll that changes nothing, so that a shutdown need not wait for it. */
  readonly endsAtDrain?: boolean;
  /**
   * For a call between nodes: returns the id of the broker on whose behalf it is made. Over TLS, that must be the
   * caller.
   */
  readonly actsAs?: (...args: Args) => NodeId;
  /**
   * Which message of the call may exceed the size limit of other calls. Between nodes, calls with large requests
   * and calls with large responses must not share a connection.
   */
  readonly large?: "request" | "response";
  /**
   * Set if the call carries batches in pooled buffers on the client listener. They are the call's result, or a
   * field of its only argument.
   */
  readonly bulk?: Bulk;
}

type Row<Method, Messages> = [Method, Messages] extends [
  (...args: [...infer Args, AbortSignal]) => Promise<infer Result>,
  Rpc<
    ValueCodec<infer RequestInput, infer Request, infer RequestList>,
    ValueCodec<infer ResponseInput, infer Response, infer ResponseList>
  >,
]
  ? Behaviour<Args, Result> & {
      readonly request:
        | { [At in keyof Args]: Field<Args[At], RequestInput, Request> }
        | RequestConversion<Args, RequestInput, Request>;
      readonly result: Promise<Result> extends Promise<void>
        ? "nothing"
        : Field<Result, ResponseInput, Response> | ResultConversion<Result, ResponseInput, Response>;
      readonly bounds?: Bounds<RequestList>;
      readonly resultBounds?: Bounds<ResponseList>;
    }
  : never;

/** Maps each method of `Api` to its RPC. `Forwarded` names the methods that a broker passes on to another node. */
type Table<Api, Service, Forwarded> = {
  readonly [Name in keyof Api]: Row<Api[Name], Service[Name & keyof Service]> & {
    readonly route: Name extends Forwarded ? ForwardRoute : DirectRoute;
  };
};

/** An API method together with its RPC and codecs, as callers and servers use it. */
// biome-ignore lint/suspicious/noExplicitAny: without arguments, this is any operation.
export interface Operation<Args extends readonly unknown[] = any, Result = any> extends Behaviour<Args, Result> {
  /** The name of the API method. */
  readonly name: string;
  readonly path: string;
  encodeRequest(args: Args): Uint8Array;
  /**
   * Decodes a request into the method's arguments.
   * @throws {ClusterError} INVALID_REQUEST for a malformed message or an invalid value, as does `decodeResult`.
   */
  decodeRequest(bytes: Uint8Array): Args;
  encodeResult(result: Result): Uint8Array;
  decodeResult(bytes: Uint8Array): Result;
}

export type Operations<Api> = {
  readonly [Name in keyof Api]: Api[Name] extends (...args: [...infer Args, AbortSignal]) => Promise<infer Result>
    ? Operation<Args, Result>
    : never;
};

// `Table` checks each row, so the code below works on rows and messages of any type.

type Fields = Readonly<Record<string, unknown>>;
type AnyRpc = Rpc<ValueCodec<unknown, Fields, string>, ValueCodec<unknown, Fields, string>>;

interface AnyRow extends Behaviour<unknown[], unknown> {
  readonly request: readonly string[] | RequestConversion<unknown[], unknown, Fields>;
  readonly result: string | ResultConversion<unknown, unknown, Fields>;
  readonly bounds?: Bounds;
  readonly resultBounds?: Bounds;
}

export function defineOperations<Api, Service, Forwarded = never>(
  service: Service,
  table: Table<Api, Service, Forwarded>,
): Operations<Api> {
  return mapValues(table, (name, row: AnyRow) => toOperation(name, row, service[name as keyof Service] as AnyRpc));
}

function toOperation(name: string, row: AnyRow, rpc: AnyRpc): Operation {
  const { request, result, bounds = {}, resultBounds = {}, ...behaviour } = row;
  const args = "decode" in request ? request : argumentFields(request);
  const value = typeof result === "string" ? resultField(result) : result;
  return {
    ...behaviour,
    name,
    path: rpc.path,
    encodeRequest: (values) => rpc.request.encode(args.encode(...values)),
    decodeRequest: (bytes) => args.decode(rpc.request.decode(bytes, bounds)),
    encodeResult: (returned) => rpc.response.encode(value.encode(returned)),
    decodeResult: (bytes) => value.decode(rpc.response.decode(bytes, resultBounds)),
  };
}

function argumentFields(names: readonly string[]): RequestConversion<unknown[], unknown, Fields> {
  return {
    decode: (request) => names.map((name) => (name === "*" ? request : request[name])),
    encode: (...args) =>
      Object.assign({}, ...names.map((name, at) => (name === "*" ? args[at] : { [name]: args[at] }))),
  };
}

function resultField(name: string): ResultConversion<unknown, unknown, Fields> {
  if (name === "nothing") return { decode: () => undefined, encode: () => ({}) };
  if (name === "*") return { decode: (response) => response, encode: (result) => result };
  return { decode: (response) => response[name], encode: (result) => ({ [name]: result }) };
}

/**
 * Returns the operations that a broker forwards to another node, with their paths in a service of the cluster
 * listener.
 */
export function forwarded<Table extends object, Service>(
  operations: Table,
  service: Service,
): Pick<Table, keyof Table & keyof Service> {
  const rows = Object.entries(operations).filter(([, { route }]) => route.startsWith("forward"));
  return mapValues(Object.fromEntries(rows), (name, operation: Operation) => ({
    ...operation,
    path: (service[name as keyof Service] as AnyRpc).path,
  }));
}

/** Sends one request and decodes its result. */
export type CallOperation = (operation: Operation, args: readonly unknown[], signal: AbortSignal) => Promise<unknown>;

/** Builds the caller's side of a service: an `Api` whose methods send their operations as RPCs. */
export function callerOf<Api>(operations: Operations<Api>, call: CallOperation): Api {
  return mapValues(operations, (_, operation: Operation) => (...args: unknown[]) => {
    const signal = args.pop() as AbortSignal;
    if (operation.send === undefined) return call(operation, args, signal);
    return operation.send((...part) => call(operation, part, signal), ...args);
  });
}

/** Serves an operation, by calling its method of `api`. */
export function invoke(
  api: object,
  { name }: Operation,
  args: readonly unknown[],
  signal: AbortSignal,
): Promise<unknown> {
  return Reflect.apply(Reflect.get(api, name), api, [...args, signal]);
}

function mapValues<From, To>(record: object, convert: (name: string, value: From) => unknown): To {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, convert(name, value)])) as To;
}
