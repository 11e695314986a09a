// Takes a call through the steps that prepare its records: encoding, job checks, validation and tracing. The call
// has its place in its topic's line from the start, so a slow step cannot reorder it.

import { toFailure } from "@varve/model";
import { onAbort } from "@varve/runtime";
import { andThen, type MaybePromise } from "../../base/async/maybe-promise.ts";
import { hasJobOptions, hasOwnJobOptions } from "../../base/records/job-options.ts";
import { checkedHeaders, copyOf, namingRecord, type ProducerRecord } from "../../base/records/producer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { JobChecks } from "../job-records/job-checks.ts";
import { prepareJobs } from "../job-records/prepare-jobs.ts";
import type { Accumulator } from "./accumulator.ts";
import type { BatchFormat } from "./batch-format.ts";
import { type CallEnded, CallResults } from "./call-results.ts";
import { OutgoingRecord } from "./outgoing-record.ts";
import type { SendOptions } from "./producer-options.ts";
import type { SendCall } from "./send-call.ts";
import { deliveryErrorOf } from "./settlement.ts";
import { bytesBoundOf, wholeBatchOf } from "./whole-batch.ts";

export interface CallRequest {
  /** The records of a "whole" call share one batch. A "post" has one record, whose job options are ignored. */
  readonly kind: "list" | "whole" | "post";
  readonly topic: string;
  readonly records: MaybePromise<readonly ProducerRecord[]>;
  readonly options: SendOptions;
  readonly format: BatchFormat;
  /** Resolves once the records' queue exists. They wait for that, and fail if it rejects. */
  readonly declared?: Promise<unknown> | undefined;
}

/** A call's records, with their job options as headers. */
interface Checked {
  readonly records: readonly ProducerRecord[];
  readonly jobIds?: readonly (string | undefined)[];
}

export class CallSteps {
  readonly #context: ClientContext;
  readonly #accumulator: Accumulator;
  #jobChecks: JobChecks | undefined;

  constructor(context: ClientContext, accumulator: Accumulator) {
    this.#context = context;
    this.#accumulator = accumulator;
  }

  /**
   * Adds a call to its topic's line. `ended` is called exactly once, also if the call fails at once.
   * @throws {ClusterError} if the producer cannot take the topic.
   */
  submit(request: CallRequest, ended: CallEnded): void {
    const { tracing, ports } = this.#context;
    const { signal } = request.options;
    const topic = this.#accumulator.topic(request.topic);
    const { line } = topic;
    const call = this.#accumulator.lines.newCall(topic);
    const calledMs = ports.clock.wallMs();
    const fail = (error: unknown) => {
      end(error, undefined);
      line.fail(call, error);
    };
    const stopListening = onAbort(signal, () => fail(signal!.reason));
    const end = endingOnce(ended, stopListening);
    const build = (checked: Checked) => this.#build(request, checked, calledMs, end);
    // The producer's timers and streams serve all callers, so they must not start in this one's trace.
    const untraced = (step: () => void) => tracing.within(undefined, step);
    try {
      const checked = andThen(whenDeclared(request, call), (records) => this.#checkJobs(request, records, call));
      if (!(checked instanceof Promise)) call.records = build(checked);
      else {
        call.failed = (error) => end(error, undefined);
        // This continues in the caller's async context, so the records join its trace.
        const prepare = (ready: Checked) => {
          const records = line.has(call) ? build(ready) : undefined;
          if (records !== undefined) untraced(() => line.prepared(call, records));
        };
        checked.then(prepare).catch(fail);
        if (!(request.records instanceof Promise)) call.expectedBytes = checkedBytesOf(request.records);
      }
      if (call.records?.length !== 0) untraced(() => line.add(call, request.kind === "post"));
    } catch (error) {
      topic.stop(toFailure(error), call.position);
      if (call.records === undefined) end(error, undefined);
      else for (const record of call.records) record.settled!(deliveryErrorOf(topic.name, error), undefined);
    }
  }

  /** Turns job options into headers, once the cluster and the topic are known to honour them. */
  #checkJobs(request: CallRequest, records: readonly ProducerRecord[], call: SendCall): MaybePromise<Checked> {
    const { kind, topic, options } = request;
    if (kind !== "list" || records.length === 0 || !(hasJobOptions(options) || records.some(hasOwnJobOptions)))
      return { records };
    this.#jobChecks ??= new JobChecks(this.#context);
    const jobs = prepareJobs(this.#context, records, options);
    const jobIds = jobs.map(({ jobId }) => jobId);
    if (this.#jobChecks.passes(topic, jobs)) return { records: jobs.map(({ record }) => record), jobIds };
    const copies = mapNaming(jobs, ({ record }) => copyOf(record));
    call.step = "the check of the job options";
    return this.#jobChecks.check(topic, jobs, options.signal).then(() => ({ records: copies, jobIds }));
  }

  /**
   * Validates all records of a call, and connects them to its result.
   * @throws {ClusterError} for the first invalid record.
   */
  #build(request: CallRequest, { records, jobIds }: Checked, calledMs: number, ended: CallEnded): OutgoingRecord[] {
    const { tracing, unknownOptions } = this.#context;
    if (records.length === 0) {
      ended(undefined, []);
      return [];
    }
    const whole = request.kind === "whole" ? wholeBatchOf(records.map(copyOf)) : undefined;
    const entries = whole === undefined ? records : [{ value: null, partition: records[0]!.partition }];
    const nowMs = () => calledMs;
    const outgoing = mapNaming(entries, (record) => new OutgoingRecord(record, nowMs, request.format, undefined));
    unknownOptions.check("record", entries[0]!);
    const results = new CallResults(outgoing.length, ended);
    const isTraced = tracing.refresh();
    for (const [index, record] of outgoing.entries()) {
      record.settled = results.settledAt(index, jobIds?.[index]);
      if (!isTraced) continue;
      const { headers, settled } = tracing.startSend(request.topic, entries[index]!, record.settled);
      record.headers = checkedHeaders(headers);
      record.settled = settled;
    }
    if (whole !== undefined) {
      // The records share one span.
      const traceHeaders = outgoing[0]!.headers ?? [];
      const traced = whole.records.map((record) => ({ ...record, headers: [...record.headers, ...traceHeaders] }));
      outgoing[0]!.whole = { records: traced, bytes: bytesBoundOf(traced) };
    }
    return outgoing;
  }
}

/** The returned function lives until the ack. In the scope of `submit`, it would keep the call's records alive too. */
function endingOnce(ended: CallEnded, stopListening: () => void): CallEnded {
  let hasEnded = false;
  return (error, receipts) => {
    if (hasEnded) return;
    hasEnded = true;
    stopListening();
    ended(error, receipts);
  };
}

/** Returns a call's records once they are encoded and their queue exists. */
function whenDeclared({ records, declared }: CallRequest, call: SendCall): MaybePromise<readonly ProducerRecord[]> {
  if (declared === undefined) return records;
  if (!(records instanceof Promise)) call.step = "the queue's creation";
  return Promise.all([records, declared]).then(([ready]) => ready);
}

/**
 * Returns an upper bound on the size of records.
 * @throws {ClusterError} INVALID_RECORD
 */
function checkedBytesOf(records: readonly ProducerRecord[]): number {
  return mapNaming(records, (record) => wholeBatchOf([record]).bytes).reduce((sum, bytes) => sum + bytes, 0);
}

/** Maps a list's records, and names the one for which `convert` throws. A hole counts as an undefined record. */
function mapNaming<From, To>(list: readonly From[], convert: (entry: From) => To): To[] {
  // Not a literal, for the reason given in pending-batch.ts.
  const converted = Array.of<To>();
  try {
    for (const entry of list) converted.push(convert(entry));
  } catch (error) {
    throw namingRecord(error, converted.length, list.length);
  }
  return converted;
}
