// Records, and pages of them.

import { array, boolean, integer, object, type Static, text, unchecked } from "./schema.ts";

/**
 * A key, value or header value in JSON: text if the bytes are UTF-8, and base64 if not. The JSON that
 * `values=json` embeds is not part of this type.
 */
export type Field = string | { readonly b64: string } | null;

const decodedField = unchecked<string>({ description: "JSON in a string. With values=json, the JSON itself." });
const decodeError = text("Why the bytes could not be decoded.");
const decodedSchema = object(
  {},
  {
    keySchemaId: integer(),
    key: decodedField,
    keyError: decodeError,
    valueSchemaId: integer(),
    value: decodedField,
    valueError: decodeError,
  },
);

export type LogRecord = Static<typeof logRecordSchema>;
export const logRecordSchema = object(
  {
    topic: text(),
    partition: integer(),
    offset: integer(),
    timestamp: integer("Milliseconds since the Unix epoch."),
    key: unchecked<Field>({
      type: ["string", "object", "null"],
      description: 'Text, or {"b64":…} if the bytes are not UTF-8.',
    }),
    value: unchecked<Field>({
      type: ["string", "object", "array", "null"],
      description: "Like `key`. With values=json, a JSON object or array as it was stored.",
    }),
    headers: array(
      unchecked<readonly [string, Field]>({ type: "array", minItems: 2, maxItems: 2 }),
      "Pairs of name and value.",
    ),
  },
  { decoded: { ...decodedSchema, description: "With decode=true, if the key or value has a registered schema." } },
);
export const recordRef = unchecked<LogRecord>({ $ref: "Record#" });

export type RecordPage = Static<typeof recordPageSchema>;
export const recordPageSchema = object(
  {
    records: array(recordRef, "Oldest first."),
    cursor: text("Continues with newer records."),
    previous: text("A cursor for older records."),
    more: boolean("The range goes on in the direction of the read, even if this page is short or empty."),
    scanned: integer("Records read, including those that the page leaves out."),
  },
  { warning: text("The filter could not evaluate some records, or retention has overtaken the cursor.") },
);

export type ValueFormat = Static<typeof valueFormat>;
export const valueFormat = text("json embeds values that are JSON objects or arrays.", {
  enum: ["text", "json"],
  default: "text",
});

export const keyOptions = {
  key: text("Selects the records with exactly this key. Repeat it with each cursor."),
  keyB64: text("Instead of `key`: the key's bytes in base64."),
};

export const decodeOption = boolean("Adds `decoded` to records whose key or value has a registered schema.");
