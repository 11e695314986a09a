// `topic()`: a topic's name together with the schema and codec of its values. See docs/typed-topics.md.

import { ClusterError, validateTopicName } from "@varve/model";
import { describeValue } from "../../base/errors/describe-value.ts";
import { unknownOptionNames } from "../../base/options/option-names.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { InvalidRecordError, InvalidValueError, Rejection } from "./errors.ts";
import type { StandardSchema } from "./standard-schema.ts";
import { replyTopicOf, type Topic, topicBrand } from "./topic.ts";
import { type TypedJob, withValue } from "./typed-record.ts";
import { decodeValue, encodeValue, type ValueCodec } from "./values.ts";

export interface TopicOptions<Input = unknown, Reply = StandardSchema, Result = StandardSchema> {
  /** Encodes the topic's values, replies and results. Default: JSON. */
  readonly codec?: ValueCodec<NonNullable<Input>> | undefined;
  /** The schema of what `serve` returns and `request` receives. */
  readonly reply?: Reply | undefined;
  /** The schema of what a `work` handler returns, for jobs whose result is kept. */
  readonly result?: Result | undefined;
}

type FormatOf<Key extends string, Schema> =
  Schema extends StandardSchema<infer Input, infer Output> ? { readonly [K in Key]: Topic<Output, Input> } : unknown;

/** A typed topic as `topic()` returns it, with its `reply` and `result` formats if it has them. */
export type TopicWith<Output, Input, Name extends string, Reply, Result> = Topic<Output, Input, Name> &
  FormatOf<"reply", Reply> &
  FormatOf<"result", Result>;

const optionNames = ["codec", "reply", "result"];

/**
 * Declares a typed topic, which works wherever a topic name does. It does not create the topic.
 *
 * ```ts
 * const orders = topic("orders", z.object({ id: z.string(), total: z.number() }));
 * await varve.send(orders, { value: { id: "o-1", total: 9 } });
 * ```
 * @param schema any Standard Schema validator, such as one of zod, valibot or ArkType.
 * @throws {ClusterError} INVALID_TOPIC_EXCEPTION, INVALID_CONFIG.
 */
export function topic<
  Name extends string,
  Input,
  Output,
  Reply extends StandardSchema | undefined = undefined,
  Result extends StandardSchema | undefined = undefined,
>(
  name: Name,
  schema: StandardSchema<Input, Output>,
  options?: TopicOptions<NoInfer<Input>, Reply, Result>,
): TopicWith<Output, Input, Name, Reply, Result>;
export function topic(
  name: string,
  schema: StandardSchema,
  options: TopicOptions<never, unknown, unknown> = {},
): Topic {
  if (typeof name !== "string")
    throw new ClusterError("INVALID_CONFIG", `topic takes a name and a schema, but the name is ${describeValue(name)}`);
  validateTopicName(name);
  const invalid = (problem: string) => new ClusterError("INVALID_CONFIG", `topic ${name}: ${problem}`);
  const checked = (what: string, given: unknown) => {
    const problem = schemaProblem(given);
    if (problem !== undefined) throw invalid(`the ${what} ${problem}`);
    return given as StandardSchema;
  };
  checked("schema", schema);
  if (typeof options !== "object" || options === null || "~standard" in options)
    throw invalid("the third argument holds options, such as { reply: schema } or { codec }");
  const [unknown] = unknownOptionNames(options, optionNames);
  if (unknown !== undefined)
    throw invalid(`unknown option ${JSON.stringify(unknown)}; the options are ${optionNames.join(", ")}`);
  const { codec, reply, result } = options;
  const problem = codecProblem(codec);
  if (problem !== undefined) throw invalid(problem);
  return define(name, schema, codec, {
    reply: reply === undefined ? undefined : define(replyTopicOf(name), checked("reply schema", reply), codec),
    result: result === undefined ? undefined : define(`${name}.results`, checked("result schema", result), codec),
  });
}

function define(
  name: string,
  schema: StandardSchema,
  codec: Topic["codec"],
  related?: Pick<Topic, "reply" | "result">,
): Topic {
  const format = { name, schema, codec };
  return Object.freeze({
    [topicBrand]: true,
    ...format,
    ...related,
    async encode(value: unknown) {
      const encoded = await encodeValue(format, value);
      if (encoded instanceof Rejection) throw new InvalidValueError(name, encoded);
      return encoded;
    },
    async decode(record: ConsumerRecord) {
      const decoded = await decodeValue(format, record.value);
      if (decoded instanceof Rejection) throw new InvalidRecordError(record, decoded);
      return withValue(record, decoded.value, related?.result) as TypedJob;
    },
    toString: () => name,
  });
}

/** Says what is wrong with a `codec` option. Undefined if it is valid or absent. */
export function codecProblem(codec: ValueCodec<never> | undefined): string | undefined {
  if (codec === undefined || (typeof codec?.encode === "function" && typeof codec.decode === "function"))
    return undefined;
  return `the codec is ${describeValue(codec)}; it needs the functions encode and decode`;
}

/** Says what is wrong with a schema, as the rest of a sentence that starts with its name. Undefined if it is valid. */
export function schemaProblem(schema: unknown): string | undefined {
  const standard = (schema as Partial<StandardSchema> | undefined)?.["~standard"];
  if (typeof standard?.validate === "function")
    return standard.version === 1 ? undefined : `implements Standard Schema version ${standard.version}; expected 1`;
  const expected = "pass a Standard Schema validator, such as z.object({ … }) of zod 3.24 or later, valibot or ArkType";
  if (typeof schema === "function") return `is a function without a "~standard" property; ${expected}`;
  if (typeof schema !== "object" || schema === null) return `is ${describeValue(schema)}; ${expected}`;
  if (Object.values(schema).some((field) => field?.["~standard"] !== undefined))
    return "is a plain object of schemas; wrap it, as in z.object({ … })";
  return `is ${describeValue(schema)} without a "~standard" property; ${expected}`;
}
