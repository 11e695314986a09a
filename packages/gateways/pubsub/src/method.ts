// A unary method: its messages and its handler. gRPC and REST serve the same ones.

import type { Call } from "./resources/registries.ts";
import type { Services } from "./services.ts";
import { empty } from "./wire/messages.ts";
import type { Decoded, Encodable, Schema } from "./wire/schema.ts";

export interface UnaryMethod {
  /** The method's label in metrics. */
  readonly label: "admin" | "publish" | "pull" | "acknowledge";
  readonly request: Schema;
  readonly response: Schema;
  handle(services: Services, call: Call, request: Decoded<Schema>): Promise<Encodable<Schema>>;
}

export function method<Request extends Schema, Response extends Schema>(
  request: Request,
  response: Response,
  handle: (services: Services, call: Call, request: Decoded<Request>) => Promise<Encodable<NoInfer<Response>>>,
  label: UnaryMethod["label"] = "admin",
): UnaryMethod {
  return { label, request, response, handle: handle as UnaryMethod["handle"] };
}

/** Defines a unary gRPC method whose response is empty. */
export function command<Request extends Schema>(
  request: Request,
  handle: (services: Services, call: Call, request: Decoded<Request>) => Promise<void>,
  label?: UnaryMethod["label"],
): UnaryMethod {
  return method(request, empty, (...input) => handle(...input).then(() => ({})), label);
}
