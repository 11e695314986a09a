// Calls the node's own gRPC methods with plain objects, which the .proto files encode.

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { errorName } from "@varve/model";
import type { StreamStatus } from "@varve/runtime";
import protobuf from "protobufjs";
import { settleMs, type Tenant } from "./tenant.ts";

const directory = join(import.meta.dirname, "../../../proto");
export const protos = new protobuf.Root();
protos.resolvePath = (_, file) => join(directory, file);
protos.loadSync(readdirSync(join(directory, "varve/v1")).map((file) => `varve/v1/${file}`)).resolveAll();

/** @param name as in `Admin/ListTopics`. */
export function methodOf(name: string): protobuf.Method {
  const [service, method] = name.split("/");
  return protos.lookupService(`varve.v1.${service}`).methods[method!]!;
}

/** A stream ends soon after its first response. @throws the status, or the first error in a response. */
// biome-ignore lint/suspicious/noExplicitAny: each method has its own result
export async function callGrpc(caller: Tenant, name: string, request: object): Promise<any> {
  const { resolvedRequestType: input, resolvedResponseType: output, requestStream, responseStream } = methodOf(name);
  const { promise, resolve } = Promise.withResolvers<StreamStatus | undefined>();
  const responses: object[] = [];
  const message = (bytes: Uint8Array) => {
    responses.push(output!.toObject(output!.decode(Buffer.from(bytes)), { longs: Number }));
    if (responseStream) caller.clock.setTimer(settleMs, () => resolve(undefined));
  };
  const stream = caller.grpc.open(`/varve.v1.${name}`, { message, room() {}, ended() {}, closed: resolve });
  stream.write(input!.encode(input!.fromObject(request)).finish());
  if (!requestStream) stream.end();
  const timer = caller.clock.setTimer(5_000, () => resolve({ status: "DEADLINE_EXCEEDED", message: "no response" }));
  const end = await promise;
  timer.cancel();
  if (end === undefined) stream.cancel();
  else if (end.status !== "OK") throw new Error(`${end.status}: ${end.message}`);
  throwFirstError(responses);
  return responses[0];
}

/** Throws the first error code or problem at any depth of a response. */
export function throwFirstError(value: unknown): void {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return;
  const { message = "", errorMessage = message } = value as Record<string, string>;
  for (const [name, field] of Object.entries(value)) {
    if (/^code$|errorCode$/i.test(name) && typeof field === "number" && field !== 0)
      throw new Error(`${errorName(field)}: ${errorMessage}`);
    if (name === "problem" && field !== "") throw new Error(field);
    throwFirstError(field);
  }
}
