// Keeps each topic's sends in call order while they wait for an async step.

import type { Clock, Timer } from "@varve/runtime";
import { abandonable } from "../retries/deadline.ts";
import type { MaybePromise } from "./maybe-promise.ts";

/**
 * The callbacks that continue or fail a waiting send, once all earlier sends to its topic have been passed on or
 * have failed.
 */
export interface Delivery<Records, Result> {
  /** Hands the prepared records to the next stage, such as the producer. */
  pass(name: string, records: Records): Promise<Result>;
  /** Called in call order if the send fails before `pass`, or `pass` throws. */
  failed?(name: string, error: unknown): void;
  /** Aborting this signal rejects the send. Records that are still waiting are not passed on. */
  readonly signal?: AbortSignal | undefined;
}

/** How long a send may wait in a `CallOrder`, and the error with which it then fails. */
export interface WaitLimit {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly errorFor: (topic: string) => Error;
}

interface WaitingSend {
  /** When the send times out, in milliseconds on the monotonic clock. */
  readonly deadlineMs: number;
  /**
   * Hands this send's records to the producer, or reports its failure. Undefined while its records are still being
   * prepared, as by an async schema.
   */
  finish: (() => void) | undefined;
  /** Makes the waiting send fail with this error when its turn comes, instead of being passed on. */
  readonly fail: (error: unknown) => void;
  /**
   * Schedules this send's `finish` callback, which passes its records on or reports its failure. Repeated calls
   * have no effect.
   */
  readonly start: () => void;
  next: WaitingSend | undefined;
}

/** The waiting sends of one topic, as a linked list in call order. Never empty. */
interface SendList {
  first: WaitingSend;
  last: WaitingSend;
  timer: Timer | undefined;
}

/**
 * Keeps each topic's sends in call order. A send may first wait for an async schema, a check of its
 * topic or the creation of its queue, and a later send with a shorter wait would overtake it.
 *
 * A waiting send is being prepared, or is ready to pass or fail. Only the first send of a topic may
 * leave, and callers may bypass this object only while `hasWaiting` is false.
 */
export class CallOrder {
  readonly #limit: WaitLimit | undefined;
  readonly #lists = new Map<string, SendList>();
  #waiting = 0;

  constructor(limit?: WaitLimit) {
    this.#limit = limit;
  }

  /** How many sends, of all topics, have not been passed on yet. */
  get waiting(): number {
    return this.#waiting;
  }

  /** Whether a send to this topic is waiting, so that a new send must queue behind it. */
  hasWaiting(name: string): boolean {
    return this.#waiting > 0 && this.#lists.has(name);
  }

  /**
   * Resolves when each send that is waiting now has been handed to the next stage, such as the producer, or has
   * failed.
   */
  async passed(signal?: AbortSignal): Promise<void> {
    const markers = [...this.#lists.keys()].map((name) => this.enqueue(name, [], { pass: async () => {} }));
    await abandonable(Promise.all(markers), signal);
  }

  /** Fails the waiting sends. */
  abandon(error: unknown): void {
    for (const list of this.#lists.values()) {
      for (let send: WaitingSend | undefined = list.first; send !== undefined; send = send.next) send.fail(error);
      advance(list);
    }
  }

  /**
   * Calls `delivery.pass` once `prepared` has resolved and the topic's earlier sends have left.
   * @param prepared must be a promise unless `hasWaiting(name)` is true.
   * @returns the result of `pass`. A failure of `prepared` is reported in call order, an abort at once.
   */
  enqueue<Records, Result>(
    name: string,
    prepared: MaybePromise<Records>,
    delivery: Delivery<Records, Result>,
  ): Promise<Result> {
    const { signal } = delivery;
    const sent = new Promise<Result>((resolve, reject) => {
      const fail = (error: unknown) => {
        delivery.failed?.(name, error);
        reject(error);
      };
      const pass = (records: Records) => () => {
        try {
          signal?.throwIfAborted();
          resolve(delivery.pass(name, records));
        } catch (error) {
          fail(error);
        }
      };
      const started = Promise.withResolvers<void>();
      const send: WaitingSend = {
        deadlineMs: this.#limit ? this.#limit.clock.monotonicMs() + this.#limit.timeoutMs : Number.POSITIVE_INFINITY,
        finish: prepared instanceof Promise ? undefined : pass(prepared),
        fail: (error) => {
          send.finish = () => fail(error);
        },
        start: started.resolve,
        next: undefined,
      };
      const list = this.#append(name, send);
      // A continuation, so that the send runs in its caller's async context, and so joins the right trace.
      void started.promise.then(() => {
        this.#dequeue(name, list);
        send.finish!();
      });
      if (!(prepared instanceof Promise)) return;
      const settle = (finish: () => void) => {
        if (send.finish !== undefined) return;
        send.finish = finish;
        advance(list);
      };
      abandonable(prepared, signal).then(
        (records) => settle(pass(records)),
        (error: unknown) => settle(() => fail(error)),
      );
    });
    return abandonable(sent, signal);
  }

  #append(name: string, send: WaitingSend): SendList {
    this.#waiting += 1;
    const known = this.#lists.get(name);
    if (known !== undefined) {
      known.last.next = send;
      known.last = send;
      return known;
    }
    const list: SendList = { first: send, last: send, timer: undefined };
    this.#lists.set(name, list);
    this.#watch(name, list);
    return list;
  }

  #dequeue(name: string, list: SendList): void {
    const { next } = list.first;
    this.#waiting -= 1;
    if (next === undefined) {
      this.#lists.delete(name);
      list.timer?.cancel();
    } else {
      list.first = next;
      advance(list);
    }
  }

  /** Times out a topic's first waiting send. One timer suffices, since only that send can block the others. */
  #watch(name: string, list: SendList): void {
    if (this.#limit === undefined) return;
    const { clock, errorFor } = this.#limit;
    const { first } = list;
    list.timer = clock.setTimer(Math.max(0, first.deadlineMs - clock.monotonicMs()), () => {
      if (list.first === first) first.fail(errorFor(name));
      advance(list);
      this.#watch(name, list);
    });
  }
}

function advance({ first }: SendList): void {
  if (first.finish !== undefined) first.start();
}
