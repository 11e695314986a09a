// Checks what AMQP consumers receive against what publishers and declarers were told. A message is a
// number that rises with each publish. Times count the events of all clients, so no clock matters.

import { getOrInsert } from "../../../../../test/support/get-or-insert.ts";
export type AmqpInvariant = "E1" | "E2" | "E3" | "E4" | "E5" | "E6" | "E8";

export interface Sent {
  readonly id: number;
  /** Messages keep their order within one. */
  readonly channel: object;
  readonly sentAt: number;
  confirmedAt: number;
  /** Its members, if it belongs to one. */
  readonly transaction: readonly Sent[] | undefined;
  /** False in a transaction until the client commits it. */
  mayArrive: boolean;
}

const never = Number.POSITIVE_INFINITY;

/** One binding of a queue, and what its consumers got. Each time is infinite until it has come. */
export class Route {
  readonly name: string;
  /** Whether the queue is to get that message while it is bound. */
  readonly takes: (id: number) => boolean;
  /** Dead-lettering is at least once, so a message may be stored twice, and out of order. */
  readonly isDeadLetters: boolean;
  /** Only one consumer ever reads the queue, so the redelivered flag excuses no late first delivery. */
  hasSoleConsumer = false;
  bindSentAt: number = never;
  boundAt: number = never;
  unbindSentAt: number = never;
  /** Stays infinite if a bind with an unknown outcome may take effect later. */
  unboundAt: number = never;
  /** Acked or rejected by a consumer. */
  readonly finished: Set<number> = new Set();
  /** Delivered without the redelivered flag, or at all to a sole consumer. */
  readonly unflagged: Set<number> = new Set();

  constructor(name: string, takes: (id: number) => boolean, isDeadLetters: boolean) {
    this.name = name;
    this.takes = takes;
    this.isDeadLetters = isDeadLetters;
  }
}

/** A connection's hold on something that only one may have. */
export interface Tenure {
  readonly name: string;
  readonly fromAt: number;
  /** The connection is known to have had it still at this time. */
  untilAt: number;
}

export class AmqpChecker {
  confirmedCount = 0;
  redeliveredCount = 0;
  /** Those whose queue must get its messages. */
  readonly routes: Set<Route> = new Set();
  readonly #report: (invariant: AmqpInvariant, what: string) => void;
  readonly #sent: Sent[] = [];
  /** Each consumer's first deliveries. */
  readonly #arrivals = new Map<object, { readonly route: Route; readonly messages: Sent[] }>();
  readonly #tenures: Tenure[] = [];
  #time = 0;

  constructor(report: (invariant: AmqpInvariant, what: string) => void) {
    this.#report = report;
  }

  now(): number {
    return ++this.#time;
  }

  /** Call it just before the bind is sent. */
  binding(name: string, takes: (id: number) => boolean = () => true, isDeadLetters = false): Route {
    const route = new Route(name, takes, isDeadLetters);
    route.bindSentAt = this.now();
    this.routes.add(route);
    return route;
  }

  /** @param transaction gains the message. */
  sending(channel: object, transaction?: Sent[]): Sent {
    const [id, sentAt] = [this.#sent.length, this.now()];
    const sent = { id, channel, sentAt, confirmedAt: never, transaction, mayArrive: transaction === undefined };
    this.#sent.push(sent);
    transaction?.push(sent);
    return sent;
  }

  committing(transaction: readonly Sent[]): void {
    for (const sent of transaction) sent.mayArrive = true;
  }

  confirmed(messages: readonly Sent[]): void {
    for (const sent of messages.filter(({ confirmedAt }) => confirmedAt === never)) {
      sent.confirmedAt = this.now();
      this.confirmedCount += 1;
    }
  }

  received(route: Route, consumer: object, id: number, isRedelivered: boolean): void {
    const sent = this.#sent[id];
    const got = `${route.name} delivered message ${id}`;
    if (sent === undefined) return this.#report("E1", `${got}, which was never sent`);
    if (!sent.mayArrive) return this.#report("E3", `${got}, which was not committed`);
    if (!route.takes(id)) this.#report("E6", `${got}, which is no dead letter of that kind`);
    if (sent.confirmedAt < route.bindSentAt) this.#report("E1", `${got}, which was confirmed before the binding`);
    if (sent.sentAt > route.unboundAt) this.#report("E4", `${got}, which was sent after the binding was removed`);
    // One delivery shows that the whole transaction has committed.
    this.confirmed(sent.transaction ?? []);
    this.redeliveredCount += Number(isRedelivered);
    const isFirst = !isRedelivered || (route.hasSoleConsumer && !route.unflagged.has(id));
    if (!isFirst || route.isDeadLetters) return;
    if (route.unflagged.has(id)) return this.#report("E2", `${got} twice without the redelivered flag`);
    route.unflagged.add(id);
    getOrInsert(this.#arrivals, consumer, { route, messages: [] }).messages.push(sent);
  }

  /** The first message that was confirmed while the queue was bound, and that no consumer has finished. */
  missing(route: Route): string | undefined {
    const lacking = this.#sent.find(
      ({ id, sentAt, confirmedAt }) =>
        sentAt > route.boundAt && confirmedAt < route.unbindSentAt && route.takes(id) && !route.finished.has(id),
    );
    return lacking && `${route.name} lacks message ${lacking.id}${lacking.transaction ? " of a transaction" : ""}`;
  }

  holding(name: string): Tenure {
    const fromAt = this.now();
    const tenure = { name, fromAt, untilAt: 0 };
    this.#tenures.push(tenure);
    return tenure;
  }

  /** Checks what depends on later confirms and proofs: the order of first deliveries, and the tenures. */
  finish(): void {
    for (const { route, messages } of this.#arrivals.values()) {
      const last = new Map<object, number>();
      for (const { id, channel } of messages.filter(({ confirmedAt }) => confirmedAt < never)) {
        const previous = last.get(channel) ?? id;
        if (previous > id) this.#report("E2", `${route.name} first delivered message ${id} after ${previous}`);
        last.set(channel, id);
      }
    }
    for (const [at, earlier] of this.#tenures.entries()) {
      const overlaps = ({ name, fromAt, untilAt }: Tenure) =>
        name === earlier.name && fromAt < Math.min(untilAt, earlier.untilAt);
      if (this.#tenures.slice(at + 1).some(overlaps)) this.#report("E5", `two live connections had ${earlier.name}`);
    }
  }
}
