// Builds the JSON schemas from which requests are validated and OpenAPI is generated.

import { topicNameLengthMax } from "@varve/model";

export type Schema = Readonly<Record<string, unknown>>;

/** An object without other fields. All are required, except those in `optional`. */
export function object(required: Readonly<Record<string, Schema>>, optional: Readonly<Record<string, Schema>> = {}): Schema {
  const names = Object.keys(required);
  return {
    type: "object",
    properties: { ...required, ...optional },
    ...(names.length > 0 && { required: names }),
    additionalProperties: false,
  };
}

export function array(items: Schema, description?: string): Schema {
  return { type: "array", items, ...(description && { description }) };
}

export function text(description?: string, constraints: Schema = {}): Schema {
  return { type: "string", ...(description && { description }), ...constraints };
}

export function integer(description?: string, constraints: Schema = {}): Schema {
  return { type: "integer", ...(description && { description }), ...constraints };
}

export function boolean(description?: string, constraints: Schema = {}): Schema {
  return { type: "boolean", ...(description && { description }), ...constraints };
}

export function nullable(schema: Schema): Schema {
  return { ...schema, type: [schema.type, "null"] };
}

export const int32Max = 2_147_483_647;

export const topicName: Schema = text("The topic's name.", {
  pattern: "^[a-zA-Z0-9._-]+$",
  minLength: 1,
  maxLength: topicNameLengthMax,
  examples: ["orders"],
});
export const topicParams: Schema = object({ topic: topicName });

export const noContent: Schema = { description: "Done.", type: "null" };

/** The schemas that routes refer to by name. */
export const components: Readonly<Record<string, Schema>> = {
  Problem: {
    type: "object",
    description: "An error, as in RFC 9457.",
    required: ["title", "status", "code", "detail", "advice", "retriable"],
    properties: {
      title: text(),
      status: integer(),
      code: text("Varve's error code, as `varve errors` lists them."),
      detail: text("What went wrong."),
      advice: text("What to do about it."),
      retriable: boolean("The same request may succeed later."),
      index: integer("The position of the bad record, from 0."),
      outcome: text("Whether a failed change may have taken effect.", { enum: ["refused", "unknown"] }),
      records: array(
        { type: "object" },
        "After a failed produce: each record's outcome (stored, refused or unknown), with its offset or code.",
      ),
    },
  },
  Record: object({
    topic: text(),
    partition: integer(),
    offset: integer(),
    timestamp: integer("Milliseconds since the Unix epoch."),
    key: { type: ["string", "object", "null"], description: 'Text, or {"b64":…} if the bytes are not UTF-8.' },
    value: {
      type: ["string", "object", "array", "null"],
      description: "Like `key`. With values=json, a JSON object or array as it was stored.",
    },
    headers: array({ type: "array", minItems: 2, maxItems: 2 }, "Pairs of name and value."),
  }),
};

export const recordSchema: Schema = { $ref: "Record#" };

const problemResponse = { description: "An error.", content: { "application/problem+json": { schema: { $ref: "Problem#" } } } };

/** A route's `response` schemas by status, with those of errors added. */
export function responses(successes: Readonly<Record<number, Schema>>): Schema {
  return { ...successes, "4xx": problemResponse, "5xx": problemResponse };
}
