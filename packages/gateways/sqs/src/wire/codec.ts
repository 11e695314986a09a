// What the protocols of SQS, SNS and STS have in common.

import type { HttpRequest, HttpResponse } from "@varve/listener";
import type { SqsError } from "../errors.ts";
import type { Input } from "./input.ts";

/** An action's result, with the JSON protocol's names. Undefined members are left out. */
export interface Output {
  readonly [name: string]: string | number | boolean | undefined | Output | readonly (string | Output)[];
}

export type ApiName = "SQS" | "SNS" | "STS";

/** Decodes a request and encodes its response, in one of AWS's wire protocols. */
export interface Codec {
  readonly api: ApiName;
  /**
   * Decodes a request into its action and parameters.
   * @throws {SqsError}
   */
  decode(request: HttpRequest): { readonly action: string; readonly input: Input };
  /**
   * Encodes a successful response.
   * @param output undefined for an action without a result.
   */
  encode(action: string, output: Output | undefined, requestId: string): HttpResponse;
  encodeError(error: SqsError, requestId: string): HttpResponse;
}
