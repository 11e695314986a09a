// Writers of every kind compete for a few keys of a topic with `key.index`, while readers of every kind check them.
// Versions and a follower's cursor are kept across processes and clusters. In some seeds the topic is compacted.

import { ConflictError, type ConsumerRecord, DeliveryError, type KeyLog, type Varve } from "@varve/client";
import { encodeUtf8, featureLevels, getOrInsert, hasCode } from "@varve/model";
import { sleep } from "@varve/runtime";
import { Deadlines, enforce, perProcess } from "../deadlines.ts";
import { KeyRegister, type Stored, type Write } from "../key-register.ts";
import type { Client, RunContext, Workload, WorkloadRun } from "../workload.ts";
import { createTopics, read, removeAll } from "./resources.ts";

const compacted = { "cleanup.policy": "compact", "segment.ms": 2_000, "min.cleanable.dirty.ratio": 0 };
const followedKey = "followed";
/** The keys in use move on after this many values, so that histories stay short and old ones lie in merged runs. */
const valuesPerKey = 40;
const stepMsMax = 500;
const followMsMax = 5_000;

export const keys: Workload = {
  name: "keys",
  guarantee: "each key is linearizable, and its follower gets each record once, in order and within a bound",
  featureLevel: featureLevels.keyIndex,
  hasKeyIndex: true,
  start: (context) => new KeysRun(context),
};

/** What a reader knows of a key. */
interface Known {
  readonly version: string;
  readonly last: Write | null;
  readonly timeMs: number;
}

const storedOf = (record: ConsumerRecord): Stored => ({ value: record.text(), offset: record.offset });

class KeysRun implements WorkloadRun {
  readonly isSteady = true;
  readonly #context: RunContext;
  readonly #isCompacted: boolean;
  readonly #registers = new Map<string, KeyRegister>();
  readonly #known = new Map<string, Known>();
  readonly #problems = new Set<string>();
  readonly #calls = new Map<string, { tried: number; succeeded: number }>();
  readonly #deadlinesOf: (client: Client) => Deadlines;
  /** A second connection of each process. None of its calls waits, so it may go on trusting a deposed leader. */
  readonly #readers = new WeakMap<Client, Varve>();
  /** The follower's last record. */
  #cursor: (Stored & { readonly version: string; readonly timeMs: number }) | undefined;
  /** Every value that the follower has got, since it last began at the key's start. */
  #followed = new Set<string>();
  #valueCount = 0;

  constructor(context: RunContext) {
    this.#context = context;
    this.#isCompacted = context.random.chance(0.25);
    this.#deadlinesOf = perProcess(() => new Deadlines(context, "records have not reached the follower", followMsMax));
  }

  setUp(client: Client): Promise<void> {
    return createTopics(client, [this.#context.name], { "key.index": true, ...(this.#isCompacted && compacted) });
  }

  async write(client: Client): Promise<void> {
    const { random } = this.#context;
    const newest = Math.floor(this.#valueCount / valuesPerKey) + 1;
    const number = random.chance(0.1) ? random.integer(0, newest) : newest - random.below(2);
    const register = this.#register(random.chance(0.2) ? followedKey : `k${number}`);
    const calls = [
      () => this.#update(client, register),
      () => this.#update(client, register),
      () => this.#update(client, register),
      () => this.#append(client, register),
      () => this.#send(client, register),
      () => (random.chance(0.3) ? this.#transact(client, register) : this.#look(client, register)),
      () => (random.chance(0.1) ? this.#consume(client, register) : this.#look(client, register)),
    ];
    const call = () => sleep(client.ports.clock, random.pick([0, 0, 1, 5, 20])).then(random.pick(calls));
    const started = [call(), call(), call()];
    // A call that waits for a deposed leader must not hold up those to its successor.
    await Promise.any(started).catch(({ errors }: AggregateError) => Promise.reject(errors[0]));
    await Promise.race([Promise.allSettled(started), sleep(client.ports.clock, stepMsMax)]);
  }

  serve(client: Client): Promise<unknown> {
    const problems = { overdue: () => [...this.#problems] };
    return Promise.all([
      enforce(client, [problems, this.#deadlinesOf(client)]),
      this.#follow(client),
      this.#connectReader(client),
    ]);
  }

  async check(client: Client): Promise<readonly string[]> {
    const scanned = Map.groupBy(await read(client, this.#context.name), (record) => record.keyText()!);
    const differences: string[] = [];
    for (const register of this.#registers.values()) {
      const { key } = register;
      const expected = (scanned.get(key) ?? []).map(storedOf);
      const compared = (records: readonly Stored[]) => JSON.stringify(this.#isCompacted ? records.at(-1) : records);
      const found = { read: await this.#read(client, register), consume: await this.#consume(client, register) };
      for (const [what, records] of Object.entries(found))
        if (compared(records) !== compared(expected)) differences.push(`key ${key}: ${what} differs from a scan`);
      register.checkAcks();
      const due = key !== followedKey ? [] : this.#isCompacted ? expected.slice(-1) : expected;
      const missed = due.find(({ value }) => !this.#followed.has(value));
      if (missed !== undefined) differences.push(`the follower lacks ${missed.value}`);
    }
    for (const [kind, { tried, succeeded }] of this.#calls)
      if (tried >= 30 && succeeded === 0) differences.push(`${kind} has failed all ${tried} times`);
    return [...this.#problems, ...differences];
  }

  /** `write` tolerates a call's failure, so `check` looks for a kind of call that never works. */
  async #counted<Value>(kind: string, call: Promise<Value>): Promise<Value> {
    const counts = getOrInsert(this.#calls, kind, () => ({ tried: 0, succeeded: 0 }));
    counts.tried += 1;
    const value = await call;
    counts.succeeded += 1;
    return value;
  }

  remove(client: Client): Promise<void> {
    return removeAll(client, this.#context.name);
  }

  #register(key: string): KeyRegister {
    const report = (problem: string) => void this.#problems.add(problem);
    return getOrInsert(this.#registers, key, () => new KeyRegister(this.#context, key, report));
  }

  #values(count: number): string[] {
    return Array.from({ length: count }, () => `${this.#context.tag}-${this.#valueCount++}`);
  }

  /** Chooses a connection to read from. */
  #keyLog(client: Client, { key }: KeyRegister): KeyLog {
    const { name, random } = this.#context;
    return random.pick([client.varve, this.#readers.get(client) ?? client.varve]).key(name, key);
  }

  async #connectReader(client: Client): Promise<void> {
    let reader: Varve | undefined;
    while (!client.signal.aborted) {
      reader ??= await client.connect!().catch(() => undefined);
      if (reader !== undefined) this.#readers.set(client, reader);
      await sleep(client.ports.clock, 1_000, client.signal).catch(() => {});
    }
    this.#readers.delete(client);
    await reader?.close().catch(() => {});
  }

  /** Appends on the condition of a fresh version, or of one of any age. A conflict must have a cause. */
  async #update(client: Client, register: KeyRegister): Promise<void> {
    const { costs, random } = this.#context;
    if (!this.#known.has(register.key) || random.chance(0.6)) await this.#look(client, register);
    const known = this.#known.get(register.key)!;
    try {
      await this.#append(client, register, known);
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error;
      const { last } = await this.#latest(client, register);
      if (last === known.last && !this.#isCompacted && !costs.hasLostSince(known.timeMs))
        this.#problems.add(`key ${register.key}: an append conflicts, but a later read still ends at ${last?.value}`);
    }
  }

  async #append(client: Client, register: KeyRegister, condition?: Known): Promise<void> {
    const { name, random, nowMs } = this.#context;
    const writes = register.begin(this.#values(random.pick([1, 1, 2, 3])), condition?.last);
    const records = writes.map(({ value }) => ({ value }));
    const timeMs = nowMs();
    try {
      const options = condition && { ifUnchanged: condition.version };
      const appending = client.varve.key(name, register.key).append(records, options);
      const { partition, offset, version } = await this.#counted(
        condition ? "conditional append" : "append",
        appending,
      );
      for (const [at, { value }] of writes.entries())
        this.#acked(client, register, { value, offset: offset + at }, partition);
      this.#known.set(register.key, { version, last: writes.at(-1)!, timeMs });
    } catch (error) {
      if (error instanceof ConflictError) register.rejected(writes, "in conflict");
      if (error instanceof DeliveryError && error.outcome === "refused") register.rejected(writes, "refused");
      throw error;
    }
  }

  async #send(client: Client, register: KeyRegister): Promise<void> {
    const { value } = register.begin(this.#values(1))[0]!;
    const { partition, offset } = await client.varve.send(this.#context.name, { key: register.key, value });
    this.#acked(client, register, { value, offset: offset! }, partition);
  }

  async #transact(client: Client, register: KeyRegister): Promise<void> {
    const { name, random } = this.#context;
    const writes = register.begin(this.#values(1), undefined, true);
    const { value } = writes[0]!;
    const isAborted = random.chance(0.4);
    if (isAborted) register.rejected(writes, "aborted");
    const { partition, offset } = await client.varve.transaction(
      async (tx) => {
        const receipt = await tx.send(name, { key: register.key, value });
        await sleep(client.ports.clock, random.pick([0, 10, 200]));
        if (isAborted) throw new Error("a planned abort");
        return receipt;
      },
      { timeoutMs: 3_000 },
    );
    this.#acked(client, register, { value, offset: offset! }, partition);
  }

  #acked(client: Client, register: KeyRegister, record: Stored, partition: number): void {
    register.saw(record);
    // A follower may skip what compaction removes.
    if (register.key === followedKey && !this.#isCompacted && !this.#followed.has(record.value))
      this.#deadlinesOf(client).begin(record.value, { topic: this.#context.name, partition });
  }

  #look(client: Client, register: KeyRegister): Promise<unknown> {
    return this.#context.random.chance(0.5) ? this.#latest(client, register) : this.#read(client, register);
  }

  async #latest(client: Client, register: KeyRegister): Promise<Known> {
    const [began, timeMs] = [register.now(), this.#context.nowMs()];
    const { record, version } = await this.#counted("latest", this.#keyLog(client, register).latest());
    const stored = record && storedOf(record);
    register.checkCurrent("latest", stored, began);
    const known = { version, last: (stored && register.saw(stored)) ?? null, timeMs };
    this.#known.set(register.key, known);
    return known;
  }

  /** Reads the key's history, at once or in pages. */
  async #read(client: Client, register: KeyRegister): Promise<readonly Stored[]> {
    const [began, timeMs] = [register.now(), this.#context.nowMs()];
    const limit = this.#context.random.pick([undefined, undefined, 16]);
    const records: Stored[] = [];
    let version: string | undefined;
    for (let more = true; more;) {
      const page = await this.#keyLog(client, register).read({ after: version, limit });
      records.push(...page.records.map(storedOf));
      ({ version, more } = page);
    }
    register.checkCurrent("a read", records.at(-1), began);
    this.#known.set(register.key, { version: version!, last: this.#checkRecords("a read", register, records), timeMs });
    return records;
  }

  /** A consumer ends before the first open transaction of any key, so it may be behind. */
  async #consume({ varve }: Client, register: KeyRegister): Promise<readonly Stored[]> {
    const options = { from: "earliest", until: "end", key: encodeUtf8(register.key) } as const;
    const records = await Array.fromAsync(varve.consume(this.#context.name, options), storedOf);
    this.#checkRecords("a consumer", register, records);
    return records;
  }

  #checkRecords(what: string, register: KeyRegister, records: readonly Stored[]): Write | null {
    if (!this.#isCompacted) return register.checkHistory(what, records);
    return records.map((record) => register.saw(record)).at(-1) ?? null;
  }

  /** Follows one key, and now and then starts again from the cursor. */
  async #follow(client: Client): Promise<void> {
    const { name, costs, random, nowMs } = this.#context;
    const { signal } = client;
    const register = this.#register(followedKey);
    while (!signal.aborted) {
      try {
        for await (const record of client.varve
          .key(name, followedKey)
          .follow({ after: this.#cursor?.version, signal })) {
          const stored = storedOf(record);
          register.saw(stored);
          if (!this.#isCompacted) register.checkAdjacent("the follower", this.#cursor, stored);
          this.#cursor = { ...stored, version: record.version, timeMs: nowMs() };
          this.#followed.add(stored.value);
          this.#deadlinesOf(client).end(stored.value);
          if (random.chance(0.1)) break;
        }
      } catch (error) {
        if (signal.aborted) return;
        const isLost = this.#cursor !== undefined && costs.mayLose(this.#cursor.timeMs);
        if (!isLost || !hasCode(error, "OFFSET_OUT_OF_RANGE")) throw error;
        this.#cursor = undefined;
        this.#followed = new Set();
      }
    }
  }
}
