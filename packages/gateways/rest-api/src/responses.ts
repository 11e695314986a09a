// The responses that any route may give: problems, and no content.

import { array, boolean, integer, openObject, type Schema, type Static, text, unchecked } from "./schema.ts";

export type Problem = Static<typeof problemSchema>;
export const problemSchema = {
  ...openObject(
    {
      title: text(),
      status: integer(),
      code: text("Varve's error code, as `varve errors` lists them."),
      detail: text("What went wrong."),
      advice: text("What to do about it."),
      retriable: boolean("The same request may succeed later."),
    },
    {
      index: integer("The position of the bad record, from 0."),
      outcome: text("Whether a failed change or produce may have taken effect, even in part.", {
        enum: ["refused", "unknown"],
      }),
      records: array(
        { type: "object" },
        "After a failed produce: each record's outcome (stored, refused or unknown), with its offset or code.",
      ),
    },
  ),
  description: "An error, as in RFC 9457.",
};
export const problemRef = unchecked<Problem>({ $ref: "Problem#" });

export const noContent = unchecked<undefined>({ description: "Done.", type: "null" });

const problemResponse = { description: "An error.", content: { "application/problem+json": { schema: problemRef } } };

/** Adds the errors to a route's `response` schemas. The type leaves them out, because a handler throws them. */
export function responses<Successes extends Readonly<Record<number, Schema>>>(successes: Successes): Successes {
  return { ...successes, "4xx": problemResponse, "5xx": problemResponse };
}

/** Documents a response whose handler writes the JSON itself, so that stored values pass through unparsed. */
export function serialized(schema: Schema): Schema {
  return schema;
}
