// What `run` and `pipeline` do when their handler throws: report it, retry, and dead-letter the record.

import { ClusterError, toFailure } from "@varve/model";
import { Backoff } from "@varve/runtime";
import { describeFailure } from "../../base/errors/describe-failure.ts";
import { HandlerError } from "../../base/errors/errors.ts";
import { retryBounds, withDefaults } from "../../base/options/options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { Subscription } from "../group/group-options.ts";
import type { Member } from "../group/member.ts";
import { DeadLetterTopic } from "./dead-letter-topic.ts";
import { OutageWaits } from "./outage-waits.ts";
import type { FailureOptions } from "./run-options.ts";

export class FailurePolicy {
  readonly deadLetters: DeadLetterTopic | undefined;
  readonly backoff: Backoff;
  readonly outages: OutageWaits;
  readonly #options: FailureOptions;
  readonly #attempts: number;
  #hasWarned = false;
  #hasWarnedOfLateReturn = false;

  /**
   * Validates the retry and dead-letter options.
   * @throws {ClusterError} For invalid options.
   */
  constructor(context: ClientContext, group: string, topics: Subscription, options: FailureOptions) {
    const { deadLetter, retry = {} } = options;
    if (typeof retry !== "object")
      throw new ClusterError("INVALID_CONFIG", "retry must be an object, such as { attempts: 5 }");
    context.unknownOptions.check("retry", retry);
    const isEndless = retry.attempts === Number.POSITIVE_INFINITY;
    const { attempts, backoffMs, backoffMsMax } = withDefaults(
      retryBounds,
      isEndless ? { ...retry, attempts: retryBounds.attempts.max } : retry,
    );
    this.#options = options;
    this.#attempts = attempts;
    this.backoff = new Backoff(context.ports.entropy, backoffMs, Math.max(backoffMs, backoffMsMax));
    this.outages = new OutageWaits(context, "group", group);
    this.deadLetters = deadLetter === undefined ? undefined : new DeadLetterTopic(context, deadLetter, group, topics);
  }

  /**
   * Whether the first handler error ends the consumer or pipeline, because there is neither a retry nor a
   * dead-letter topic.
   */
  get isFailFast(): boolean {
    return this.#attempts === 1 && this.deadLetters === undefined;
  }

  /**
   * Reports a handler's error to the application's `onError`. Without that callback, it warns of the first error,
   * since a retry or a dead letter would hide it.
   */
  report(member: Member, error: unknown, record: ConsumerRecord, attempt: number): void {
    const { onError } = this.#options;
    if (onError !== undefined) return void member.notify(() => onError(error, record, attempt), record);
    if (member.context.log.handlerFailed(record, member.options.group, attempt, error) || this.#hasWarned) return;
    this.#hasWarned = true;
    const what = `the handler of group ${member.options.group} failed at ${record.topic}-${record.partition} offset ${record.offset}`;
    member.context.warn(
      `${what}; pass onError to see every failure: ${describeFailure(error) ?? toFailure(error).message}`,
    );
  }

  /** Warns once that a handler finished its record by returning after its time limit, perhaps with the work undone. */
  reportLateReturn(member: Member, { topic, partition, offset }: ConsumerRecord): void {
    if (this.#hasWarnedOfLateReturn) return;
    this.#hasWarnedOfLateReturn = true;
    const what = `the handler of group ${member.options.group} returned after processingTimeoutMs at ${topic}-${partition} offset ${offset}`;
    member.context.warn(
      `${what}, so the record counts as finished; to have it retried, call signal.throwIfAborted() instead of returning`,
      { group: member.options.group, topic, partition, offset },
    );
  }

  /**
   * Decides whether a failed record is retried or dead-lettered.
   * @throws {HandlerError} if there is neither another attempt nor a dead-letter topic.
   */
  nextStep(error: unknown, record: ConsumerRecord, attempt: number): "retry" | "dead-letter" {
    if (attempt < this.#attempts && this.#options.retry?.when?.(error) !== false) return "retry";
    if (this.deadLetters === undefined)
      throw new HandlerError(record, `the handler failed on attempt ${attempt}`, error);
    return "dead-letter";
  }
}
