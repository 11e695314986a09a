// AWS's JSON 1.0 protocol, which SDKs have used since late 2023.

import { hasTooManyJsonValues } from "@varve/gateway";
import { exactTextOf, tryParseJson } from "@varve/model";
import { invalidValue, quoted, SqsError } from "../errors.ts";
import { sqsJsonValuesMax } from "../limits.ts";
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
  const text = exactTextOf(body) ?? "";
  if (hasTooManyJsonValues(text, sqsJsonValuesMax))
    throw invalidValue(`the request has over ${sqsJsonValuesMax} values`);
  const input = body.length === 0 ? {} : tryParseJson(text);
  if (input === undefined) throw new SqsError("SerializationException", "the request body is not JSON in UTF-8");
  return input;
}
