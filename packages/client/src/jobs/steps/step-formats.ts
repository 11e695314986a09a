// Encodes and decodes the results of a queue's steps and the data of its events.

import {
  ClusterError,
  decodeUtf8,
  encodeUtf8,
  jobResultBytesMax,
  queueHeaders,
  type StepOwner,
  stepKeyOf,
  stepNameLengthMax,
} from "@varve/model";
import { andThen, type MaybePromise } from "../../base/async/maybe-promise.ts";
import { describeValue } from "../../base/errors/describe-value.ts";
import { decodeResult, encodeResult } from "../../log/job-records/job-values.ts";
import { schemaProblem } from "../../log/typed/define-topic.ts";
import { InvalidValueError, Rejection } from "../../log/typed/errors.ts";
import type { StandardSchema } from "../../log/typed/standard-schema.ts";
import {
  anySchema,
  decodeValue,
  encodeValue,
  type ValueCodec,
  type ValueFormat,
  withTopic,
} from "../../log/typed/values.ts";
import type { EntryOf } from "./step-history.ts";
import { type EventDefinitions, StepUseError } from "./step-types.ts";

/** An event as `QueueDefinition.encodeEvent` returns it: a record for `varve.send` or an outbox, to the queue's name. */
export interface EncodedEvent {
  readonly key: string;
  readonly value: string | Uint8Array | null;
  readonly headers: readonly (readonly [string, string])[];
  readonly partition: number;
}

type EncodedResult = Pick<EntryOf<"result">, "format" | "value">;

/** Says what is wrong with the name of a step or event, if anything. */
export function nameProblem(name: unknown): string | undefined {
  if (typeof name === "string" && name !== "" && name.length <= stepNameLengthMax && name.isWellFormed())
    return undefined;
  return `the name of a step or event is a string of 1 to ${stepNameLengthMax} characters, not ${describeValue(name)}`;
}

export class StepFormats {
  readonly #queue: string;
  readonly #events: EventDefinitions | undefined;
  readonly #codecs: Readonly<Record<"steps" | "events", ValueCodec | undefined>>;

  /**
   * @param events undefined to accept any event.
   * @throws {ClusterError} INVALID_CONFIG
   */
  constructor(queue: string, events?: EventDefinitions, codec?: ValueCodec) {
    this.#queue = queue;
    this.#events = events;
    const codecOf = (part: string) => codec && withTopic(codec, `${queue}.${part}`);
    this.#codecs = { steps: codecOf("steps"), events: codecOf("events") };
    if (events !== undefined && (typeof events !== "object" || events === null || "~standard" in events))
      throw this.#invalid("events has a schema for each event name, as in { shipped: z.object({ … }) }");
    for (const [name, schema] of Object.entries(events ?? {})) {
      const problem =
        nameProblem(name) ?? (schemaProblem(schema) && `the schema of event ${name} ${schemaProblem(schema)}`);
      if (problem !== undefined) throw this.#invalid(problem);
    }
  }

  /** Says why the queue has no event of this name, if it has none. */
  eventProblem(name: string): string | undefined {
    const problem = nameProblem(name);
    if (problem !== undefined || this.#events === undefined || Object.hasOwn(this.#events, name)) return problem;
    return `there is no event named ${JSON.stringify(name)}; the queue has ${Object.keys(this.#events).join(", ") || "none"}`;
  }

  /** Validates an event, and makes its record. @throws {InvalidValueError} @throws {ClusterError} INVALID_CONFIG */
  encodeEvent(owner: StepOwner, name: string, data: unknown): MaybePromise<EncodedEvent> {
    const problem = this.eventProblem(name);
    if (problem !== undefined) throw this.#invalid(problem);
    return andThen(this.#encode(this.#eventFormat(name), data), (value) => {
      if (sizeOf(value) > jobResultBytesMax)
        throw this.#invalid(`event ${name} has ${sizeOf(value)} bytes, and the limit is ${jobResultBytesMax}`);
      return { key: stepKeyOf(owner), value, headers: [[queueHeaders.event, name]], partition: 0 };
    });
  }

  /** @throws {InvalidValueError} */
  async decodeEvent({ name, value }: EntryOf<"event">): Promise<unknown> {
    // A handler would take null for a timeout.
    if (!value && this.#events === undefined) return true;
    return this.#decode(this.#eventFormat(name), value);
  }

  /** @throws {StepUseError} for a result that cannot be stored; a codec's retriable error. */
  async encodeResult(step: string, schema: StandardSchema | undefined, result: unknown): Promise<EncodedResult> {
    const unstorable = (problem: string) =>
      new StepUseError(`step ${JSON.stringify(step)} has run, but its result cannot be stored: ${problem}`);
    if (schema === undefined && (result === undefined || this.#codecs.steps === undefined)) {
      const { format, bytes } = encodeResult(result, "the step") ?? {};
      if (format === "error") throw unstorable(decodeUtf8(bytes!));
      return { format, value: bytes };
    }
    const encoded = await encodeValue(this.#resultFormat(step, schema), result ?? null);
    if (encoded instanceof Rejection) throw unstorable(new InvalidValueError(this.#queue, encoded, undefined).message);
    const value = typeof encoded === "string" ? encodeUtf8(encoded) : (encoded as Uint8Array | null);
    if (sizeOf(value) > jobResultBytesMax)
      throw unstorable(`the step returned ${sizeOf(value)} bytes, and the limit is ${jobResultBytesMax}`);
    return { format: this.#codecs.steps === undefined ? "json" : "codec", value };
  }

  /**
   * Decodes a result as it was encoded, although a deploy may have added a schema or a codec since.
   * @throws {InvalidValueError}
   */
  async decodeResult(
    step: string,
    schema: StandardSchema | undefined,
    { format, value }: EncodedResult,
  ): Promise<unknown> {
    if (format === undefined && schema === undefined) return undefined;
    if (format === "bytes" || (format === "json" && schema === undefined && value))
      return decodeResult({ format, bytes: value! }).value;
    const current = this.#resultFormat(step, schema);
    if (format === "codec" && current.codec === undefined && value)
      throw new StepUseError(`the result of step ${JSON.stringify(step)} needs the queue's codec`);
    return this.#decode(format === "codec" ? current : { ...current, codec: undefined }, value);
  }

  #eventFormat(name: string): ValueFormat {
    const schema = this.#events !== undefined && Object.hasOwn(this.#events, name) ? this.#events[name]! : anySchema;
    return { name: this.#queue, schema, codec: this.#codecs.events, jobPart: `the data of event ${name}` };
  }

  #resultFormat(step: string, schema: StandardSchema = anySchema): ValueFormat {
    return { name: this.#queue, schema, codec: this.#codecs.steps, jobPart: `the result of step ${step}` };
  }

  #encode(format: ValueFormat, data: unknown): MaybePromise<EncodedEvent["value"]> {
    return andThen(encodeValue(format, data ?? null), (value) => {
      if (value instanceof Rejection) throw new InvalidValueError(format.name, value, undefined, format.jobPart);
      return value as EncodedEvent["value"];
    });
  }

  async #decode(format: ValueFormat, value: Uint8Array | null | undefined): Promise<unknown> {
    // A codec may keep or change its input.
    const decoded = await decodeValue(format, value?.slice() ?? null);
    if (decoded instanceof Rejection) throw new InvalidValueError(format.name, decoded, undefined, format.jobPart);
    return decoded.value;
  }

  #invalid(problem: string): ClusterError {
    return new ClusterError("INVALID_CONFIG", `queue ${this.#queue}: ${problem}`);
  }
}

function sizeOf(value: EncodedEvent["value"]): number {
  return (typeof value === "string" ? encodeUtf8(value) : value)?.length ?? 0;
}
