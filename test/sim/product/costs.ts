// What the events of a seed have declared that they may cost. A checker forgives nothing else.

/** The clients have moved to another cluster. Times are true ones, in milliseconds since the Unix epoch. */
export interface Switch {
  /** When the last client of the old cluster ended. */
  readonly atMs: number;
  /** What was acknowledged from this time until `atMs` may be undone. Undefined if nothing is. */
  readonly lossFromMs?: number;
  /** Whether the partitions may have lost different shares of that period. */
  readonly isTorn?: boolean;
}

export interface Place {
  readonly topic: string;
  readonly partition: number;
}

/** A period, beginning now, in which acks and deliveries may wait. */
export interface Delay {
  /** Infinite until the event knows the end. */
  untilMs: number;
  /** The partitions that may wait. Default: all. */
  readonly places?: readonly Place[];
}

/** Days in which no process runs. What has a time to live may expire in them. */
export interface Pause {
  readonly fromMs: number;
  readonly untilMs: number;
}

export class Costs {
  readonly #pauses: Pause[] = [];
  readonly #switches: Switch[] = [];
  readonly #delays: Delay[] = [];
  readonly #discardingHosts = new Set<string>();
  #mayReorderKeys = false;

  /** Declares that a topic grows without growth points, so that a key's records may overtake its earlier ones. */
  declareReordering(): void {
    this.#mayReorderKeys = true;
  }

  get mayReorderKeys(): boolean {
    return this.#mayReorderKeys;
  }

  /** Declares that `hosts` may truncate committed records, which they log as an error. It forgives no lost record. */
  declareDiscard(hosts: readonly string[]): void {
    for (const host of hosts) this.#discardingHosts.add(host);
  }

  hasDiscarded(host: string): boolean {
    return this.#discardingHosts.has(host);
  }

  declare(change: Switch): void {
    this.#switches.push(change);
  }

  declarePause(pause: Pause): void {
    this.#pauses.push(pause);
  }

  get pauses(): readonly Pause[] {
    return this.#pauses;
  }

  hasPausedSince(timeMs: number): boolean {
    return this.#pauses.some(({ untilMs }) => untilMs > timeMs);
  }

  /** @returns `delay`, whose end the event sets later. */
  declareDelay(delay: Delay): Delay {
    this.#delays.push(delay);
    return delay;
  }

  /** The end of the last delay of a partition, which may lie ahead. Without `place`, only delays of all partitions count. */
  delayedUntilMs(place?: Place): number {
    const isHit = ({ topic, partition }: Place) => topic === place?.topic && partition === place.partition;
    return Math.max(...this.#delays.filter(({ places }) => places?.some(isHit) ?? true).map(({ untilMs }) => untilMs));
  }

  /** Whether what was acknowledged at this time may be undone. */
  mayLose(timeMs: number): boolean {
    return this.#switches.some((change) => covers(change, timeMs));
  }

  /** Whether a transaction that was running at this time may be incomplete, or its work may be repeated. */
  mayTear(timeMs: number): boolean {
    return this.#switches.some((change) => change.isTorn === true && covers(change, timeMs));
  }

  /** Whether a switch since this time may have undone anything. */
  hasLostSince(timeMs: number): boolean {
    return this.#switches.some(({ atMs, lossFromMs }) => atMs >= timeMs && lossFromMs !== undefined);
  }

  hasSwitchedSince(timeMs: number): boolean {
    return this.#switches.some(({ atMs }) => atMs >= timeMs);
  }
}

function covers({ lossFromMs, atMs }: Switch, timeMs: number): boolean {
  return lossFromMs !== undefined && lossFromMs <= timeMs && timeMs <= atMs;
}
