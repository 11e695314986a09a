// AWS's JSON 1.0 protocol, which SDKs have used since late 2023.

import { invalidValue, quoted, SqsError } from "../errors.ts";
import { sqsJsonValuesMax } from "../limits.ts";
import { textOf } from "./bytes.ts";
import type { Codec } from "./codec.ts";
import { Input } from "./input.ts";

const contentType = "application/x-amz-json-1.0";
const targetPrefix = "AmazonSQS.";

export const jsonCodec: Codec = {
  api: "SQS",

  decode({ method, headers, body }) {
    const target = headers.get("x-amz-target") ?? "";
    if (method !== "POST" || !target.startsWith(targetPrefix))
      throw new SqsError("InvalidAction", `${method} with the target ${quoted(target)} is not an action of SQS`);
    return { action: target.slice(targetPrefix.length), input: new Input(parse(body), "the request") };
  },

  encode: (_, output, requestId) => ({
    status: 200,
    headers: { "content-type": contentType, "x-amzn-requestid": requestId },
    body: JSON.stringify(output ?? {}),
  }),

  encodeError: ({ status, type, code, fault, message }, requestId) => ({
    status,
    headers: { "content-type": contentType, "x-amzn-requestid": requestId, "x-amzn-query-error": `${code};${fault}` },
    body: JSON.stringify({ __type: `com.amazonaws.sqs#${type}`, message }),
  }),
};

function parse(body: Uint8Array): unknown {
  const text = textOf(body) ?? "";
  if (hasTooManyValues(text)) throw invalidValue(`the request has over ${sqsJsonValuesMax} values`);
  try {
    return body.length === 0 ? {} : JSON.parse(text);
  } catch {
    throw new SqsError("SerializationException", "the request body is not JSON in UTF-8");
  }
}

/** Counts the commas and opening brackets outside of strings. */
function hasTooManyValues(text: string): boolean {
  let values = 0;
  for (let at = 0; at < text.length && values <= sqsJsonValuesMax; at += 1) {
    const character = text[at];
    if (character === '"') at = closingQuoteOf(text, at);
    else if (character === "," || character === "[" || character === "{") values += 1;
  }
  return values > sqsJsonValuesMax;
}

/** @returns the text's length if the string has no end. */
function closingQuoteOf(text: string, opening: number): number {
  for (let at = text.indexOf('"', opening + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text[at - backslashes - 1] === "\\") backslashes += 1;
    if (backslashes % 2 === 0) return at;
  }
  return text.length;
}
