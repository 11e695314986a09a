// Parses and validates the messages that a WebSocket client sends.

import type { Buffer } from "node:buffer";
import { checkJson, excerpt, membersOf } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { type ClientMessage, clientMessageSchemas, type MessageId } from "@varve/rest-api";
import { schemaError, schemaValidator } from "../validation.ts";
import { topicsSchema } from "./query.ts";

/** A WebSocket client's message with a valid id, whose other fields are not validated yet. */
export type Envelope = Readonly<Record<string, unknown>> & { readonly id: MessageId };

const idLengthMax = 100;
const schemas = clientMessageSchemas(topicsSchema);
const compile = schemaValidator();
const validators = new Map(
  Object.entries(schemas).map(([type, schema]) => [
    type,
    compile({ schema, httpPart: "body", method: "GET", url: "" }),
  ]),
);

/**
 * Parses a WebSocket message as far as its id.
 * @throws {ClusterError} if there is no id to which an error could refer.
 */
export function parseEnvelope(bytes: Buffer): Envelope {
  checkJson(bytes);
  const members = membersOf(bytes.toString().trim());
  const message = Object.fromEntries(
    members.map(([name, source]) => [name, name === "records" ? source : JSON.parse(source)]),
  );
  if (Number.isSafeInteger(message.id) || (typeof message.id === "string" && message.id.length <= idLengthMax))
    return message as Envelope;
  throw new ClusterError(
    "INVALID_REQUEST",
    `a message is a JSON object whose "id" is an integer or up to ${idLengthMax} characters`,
  );
}

/**
 * Validates a WebSocket client's message, and fills in defaults.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function validateMessage(envelope: Envelope): ClientMessage {
  const validate = validators.get(envelope.type as string);
  if (validate === undefined) {
    const given = excerpt(typeof envelope.type === "string" ? envelope.type : "");
    throw new ClusterError("INVALID_REQUEST", `the type ${given} is not one of ${Object.keys(schemas).join(", ")}`);
  }
  const result = validate(envelope);
  if (result === true) return envelope as ClientMessage;
  throw schemaError((result as { error: Parameters<typeof schemaError>[0] }).error, "body");
}
