// `varve.pipeline`: runs one transaction after another over a group member's records, and decides
// after a failure whether to rewind or to stop.

import { ClusterError, codecs, transactionalIdLengthMax } from "@varve/model";
import { Backoff, sleep, untilAborted } from "@varve/runtime";
import { blendWithCause, HandlerError } from "../../base/errors/errors.ts";
import { type Values, withDefaults } from "../../base/options/options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ScopedTransaction } from "../../connection/client-context.ts";
import { placeOf } from "../../connection/waits/wait-reporter.ts";
import { retryIndefinitely } from "../consumer/locator.ts";
import { checkChoice } from "../group/group-options.ts";
import { Member } from "../group/member.ts";
import { isFencing } from "../group/session.ts";
import { FailurePolicy } from "../run/failure-policy.ts";
import { toGroupRun } from "../run/group-run.ts";
import { CommitUnknownError, isRepeatable, TransactionTimeoutError } from "./errors.ts";
import type { OpenTransaction } from "./open-transaction.ts";
import { type Pipeline, type PipelineHandler, type PipelineOptions, pipelineBounds } from "./options.ts";
import { PipelineAttempts } from "./pipeline-attempts.ts";
import type { Feed, PipelineExtension, TransactionOutcome } from "./pipeline-extension.ts";
import { PipelineFeed } from "./pipeline-feed.ts";
import { PipelineInputs } from "./pipeline-inputs.ts";
import { explainMissingTopic, pipelineUsage, sourceOf } from "./pipeline-source.ts";
import type { TransactionContext } from "./transactional-id.ts";
import { generatedId, generatedSuffixLength, TransactionalProducer } from "./transactional-producer.ts";

/** The most characters in a pipeline's id, which is the prefix of its transactional ids. */
export const pipelineIdLengthMax: number = transactionalIdLengthMax - generatedSuffixLength;
/**
 * A pipeline fails once this many of its transactions have timed out during a handler call, without a commit in
 * between.
 */
const handlerTimeoutsMax = 3;

type Limits = Values<typeof pipelineBounds>;

/**
 * Joins the group, and starts running transactions over its records.
 * @throws {ClusterError} For invalid options.
 */
export function startPipeline(
  context: TransactionContext,
  options: PipelineOptions,
  handler: PipelineHandler,
  members: Set<Member>,
  extension?: PipelineExtension,
): Pipeline {
  const runner = new PipelineRunner(context, options, checkOptions(options, handler), handler, members, extension);
  return toGroupRun(runner.member, runner.run(), (error) => explainMissingTopic(options, error));
}

function checkOptions(options: PipelineOptions, handler: PipelineHandler): Limits {
  if (typeof handler !== "function" || typeof options?.id !== "string")
    throw new ClusterError("INVALID_CONFIG", pipelineUsage);
  if (options.id.length > pipelineIdLengthMax) {
    throw new ClusterError(
      "INVALID_CONFIG",
      `a pipeline's id has at most ${pipelineIdLengthMax} characters, not ${options.id.length}`,
    );
  }
  checkChoice("compression", options.compression, codecs);
  const { timeoutMs } = withDefaults(pipelineBounds, options);
  const commitIntervalMs =
    options.commitIntervalMs ?? Math.min(pipelineBounds.commitIntervalMs.default, Math.floor(timeoutMs / 2));
  if (commitIntervalMs > timeoutMs / 2) {
    throw new ClusterError(
      "INVALID_CONFIG",
      `commitIntervalMs is ${commitIntervalMs}; it must be at most half of timeoutMs, ${timeoutMs}`,
    );
  }
  return withDefaults(pipelineBounds, { ...options, commitIntervalMs });
}

class PipelineRunner {
  readonly member: Member;
  readonly #context: TransactionContext;
  readonly #options: PipelineOptions;
  readonly #limits: Limits;
  readonly #backoff: Backoff;
  readonly #attempts: PipelineAttempts;
  readonly #feed: Feed;
  /**
   * The producer of this instance's transactions, with an id of its own. The group fences an instance that has
   * lost its partitions.
   */
  #producer: TransactionalProducer;
  /** The number of failed transactions since the last commit. */
  #failures = 0;
  /** The number of transactions that timed out in the handler since the last commit. */
  #handlerTimeouts = 0;
  /**
   * The input record whose handler has aborted the current transaction by waiting for a job that cannot run until
   * this transaction ends. Such a deadlock counts like a handler timeout.
   */
  #selfWaiter: ConsumerRecord | undefined;

  constructor(
    context: TransactionContext,
    options: PipelineOptions,
    limits: Limits,
    handler: PipelineHandler,
    members: Set<Member>,
    extension: PipelineExtension | undefined,
  ) {
    const { topics, from } = sourceOf(context, options);
    const { deadLetter, retry = deadLetter === undefined ? { attempts: 1 } : {}, onError } = options;
    const policy = new FailurePolicy(context, options.id, topics, { retry, deadLetter, onError });
    this.#context = context;
    this.#options = options;
    this.#limits = limits;
    this.#backoff = new Backoff(context.ports.entropy, context.retryBackoffMs, context.retryBackoffMsMax);
    this.#producer = this.#newProducer();
    this.member = new Member(context, topics, { ...options, group: options.id, from, commit: "manual" }, members, {
      prepare: async (signal) => {
        await policy.deadLetters?.createIfMissing(signal);
        await extension?.prepare(signal);
        await retryIndefinitely(context, this.#backoff, signal, () =>
          this.#producer.initialize(limits.timeoutMs, signal),
        );
      },
      extension,
      isPipeline: true,
      deadLetterTopic: policy.deadLetters?.name,
    });
    this.#attempts = new PipelineAttempts(this.member, handler, policy);
    this.#feed =
      extension?.createFeed(this.member, this.#attempts, limits) ??
      new PipelineFeed(this.member, this.#attempts, limits);
  }

  async run(): Promise<void> {
    const { member } = this;
    while (await this.#feed.waitForInput()) {
      const inputs = new PipelineInputs(member);
      try {
        const outcome = await this.#transact(inputs);
        if (this.#feed.end !== undefined) await this.#feed.end(outcome);
      } catch (error) {
        if (!member.abandoned.aborted) member.fail(error);
      }
      inputs.release();
      if (this.#failures > 0)
        await sleep(this.#context.ports.clock, this.#backoff.delayMs(this.#failures), member.closing).catch(() => {});
      await this.#feed.awaitBackoff();
    }
    this.#producer.release();
    await member.closed.finally(() => this.#feed.close?.());
  }

  /**
   * Runs one transaction, and returns its outcome.
   * @throws the error that ends the pipeline.
   */
  async #transact(inputs: PipelineInputs): Promise<TransactionOutcome> {
    const { member } = this;
    const feed = this.#feed;
    if (!feed.begin(inputs)) return "aborted";
    this.#attempts.reset();
    let filling: Promise<void> = Promise.resolve();
    try {
      await this.#producer.run({
        timeoutMs: this.#limits.timeoutMs,
        compression: this.#options.compression ?? "none",
        signal: inputs.failed,
        body: (tx) => (filling = this.#fill(tx, inputs)),
        commitOffsets: (sender, signal) => inputs.commit(sender, signal),
      });
    } catch (error) {
      await this.#awaitHandler(filling, error);
      await this.#producer.idle;
      const { afterAbort, deadLetterError } = this.#attempts;
      if (afterAbort === "rewind" && member.closing.aborted) return "aborted";
      if (afterAbort === "end") throw this.#isPlain && error instanceof HandlerError ? blendWithCause(error) : error;
      if (member.closing.aborted) throw error;
      if (afterAbort === undefined && !(isRepeatable(error) || isFencing(error))) throw deadLetterError ?? error;
      await this.#recover(inputs, error);
      return error instanceof CommitUnknownError ? "unknown" : "aborted";
    }
    this.#failures = 0;
    this.#handlerTimeouts = 0;
    member.waits.clear("timeout");
    inputs.committed();
    return "committed";
  }

  /**
   * Runs the pipeline's handler on input records within one transaction. A handler may wait for a job that is
   * stored after this transaction's own uncommitted jobs, which would deadlock. The transaction then aborts at
   * once instead of at its timeout, so that its retry stores its jobs after the awaited one.
   */
  #fill(tx: OpenTransaction, inputs: PipelineInputs): Promise<void> {
    const feed = this.#feed;
    const forCall = (): ScopedTransaction => {
      const caller = feed.inHand;
      return {
        // A call that its handler did not await just waits for the commit.
        holdsBack: (...job) => caller !== undefined && feed.inHand === caller && tx.holdsBack(...job),
        abortAndRepeat: (reason) => {
          this.#selfWaiter = caller;
          tx.fail(new ClusterError("TRANSACTION_ABORTABLE", reason));
        },
      };
    };
    this.#selfWaiter = undefined;
    const fill = () => feed.fill(tx, inputs);
    return this.#context.ports.transactionScope?.run(forCall, fill) ?? fill();
  }

  /**
   * Whether the application has passed none of `retry`, `deadLetter` and `onError`, and so expects a handler's
   * error in its own `catch`.
   */
  get #isPlain(): boolean {
    const { retry, deadLetter, onError } = this.#options;
    return retry === undefined && deadLetter === undefined && onError === undefined;
  }

  /** Waits for a handler call that has outlasted its transaction, since the next call must not run beside it. */
  async #awaitHandler(filling: Promise<void>, cause: unknown): Promise<void> {
    const { abandoned, timeouts } = this.member;
    const record = this.#feed.inHand;
    const returned = Promise.allSettled([filling]);
    if (record === undefined) return void (await returned);
    try {
      await withDeadline(this.#context.ports.clock, timeouts.closeTimeoutMs, "the handler", abandoned, (signal) =>
        untilAborted(returned, signal),
      );
    } catch {
      throw new HandlerError(
        record,
        "the handler did not return within closeTimeoutMs after its transaction aborted",
        cause,
      );
    }
  }

  async #recover(inputs: PipelineInputs, error: unknown): Promise<void> {
    const { member } = this;
    const isOutage = error instanceof TransactionTimeoutError && error.isOutage;
    const timedOut = isOutage ? undefined : (this.#feed.timedOut ?? this.#selfWaiter);
    if (timedOut !== undefined && ++this.#handlerTimeouts === handlerTimeoutsMax) {
      throw new HandlerError(timedOut, `the handler has outlasted ${handlerTimeoutsMax} transactions in a row`, error);
    }
    // No commit clears the wait if the partition moves to another member. So it lapses, and one timeout is no wait.
    if (timedOut !== undefined && this.#handlerTimeouts > 1) {
      const { timeoutMs } = this.#limits;
      const sinceMs = this.#context.ports.clock.wallMs() - this.#handlerTimeouts * timeoutMs;
      member.waits.set("timeout", { error, ...placeOf(timedOut), sinceMs }, 2 * timeoutMs);
    }
    this.#failures += 1;
    void member.notify(() => this.#options.onAbort?.(error));
    if (isFencing(error)) inputs.fence(error);
    await inputs.rewind();
    if (error instanceof CommitUnknownError) {
      // This only saves the wait for the timeout, so its failure does not matter.
      await this.#producer.initialize(this.#limits.timeoutMs, member.closing).catch(() => {});
      await inputs.seekToCommitted();
    }
    if (!this.#producer.isFenced) return;
    this.#producer.release();
    this.#producer = this.#newProducer();
  }

  #newProducer(): TransactionalProducer {
    return new TransactionalProducer(this.#context, generatedId(this.#context, this.#options.id));
  }
}
