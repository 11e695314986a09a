// Defines a unary operation for both client and server: its path, codecs and API call.

import type { ClusterApi } from "@varve/api";
import type { MethodCodec } from "@varve/proto";

/** `Request` and `Result` are API values, converted to and from protobuf. `Api` executes the call. */
export interface Operation<Api, Request, Result> {
  /** `/varve.v1.Service/Method`. */
  readonly path: string;
  encodeRequest(request: Request): Uint8Array;
  /** @throws {ClusterError} INVALID_REQUEST for a malformed message or an invalid value. */
  decodeRequest(bytes: Uint8Array): Request;
  encodeResult(result: Result): Uint8Array;
  /** @throws {ClusterError} INVALID_REQUEST for a malformed message. */
  decodeResult(bytes: Uint8Array): Result;
  call(api: Api, request: Request, signal: AbortSignal): Promise<Result>;
}

/** An operation of the Admin service. */
export type AdminOperation<Request, Result> = Operation<ClusterApi, Request, Result>;

/** Combines a method's generated codecs with conversions to and from API values. */
export function operation<Api, RequestInput, RequestMessage, ResponseInput, ResponseMessage, Request, Result>(
  method: MethodCodec<RequestInput, RequestMessage, ResponseInput, ResponseMessage>,
  conversions: {
    toRequest(message: RequestMessage): NoInfer<Request>;
    fromRequest(request: Request): RequestInput;
    toResult(message: ResponseMessage): NoInfer<Result>;
    fromResult(result: Result): ResponseInput;
    call(api: Api, request: Request, signal: AbortSignal): Promise<Result>;
  },
): Operation<Api, Request, Result> {
  return {
    path: method.path,
    encodeRequest: (request) => method.request.encode(conversions.fromRequest(request)),
    decodeRequest: (bytes) => conversions.toRequest(method.request.decode(bytes)),
    encodeResult: (result) => method.response.encode(conversions.fromResult(result)),
    decodeResult: (bytes) => conversions.toResult(method.response.decode(bytes)),
    call: (api, request, signal) => conversions.call(api, request, signal),
  };
}
