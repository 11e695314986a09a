// Java producers that write a compressed, a transactional and a compacted topic, and remember what is committed.

import type { Producer, TestRecord, TransactionalProducer } from "../drivers/driver.ts";
import type { RemoteDriver } from "../drivers/remote.ts";
import { numbered } from "../records.ts";

const keyCount = 7;
/** Each round's timestamps are further than this from the last, so Kafka rolls a segment and can compact it. */
export const segmentMs = 1_000;

export class Workload {
  /** The committed values, in the order of their offsets. */
  readonly orders: string[] = [];
  readonly payments: string[] = [];
  /** The last committed value of each key. */
  readonly profiles = new Map<string, string | null>();
  #orders!: Producer;
  #payments!: TransactionalProducer;
  #profiles!: TransactionalProducer;
  #count = 0;
  #round = 0;

  /** The producer of `orders` is idempotent, and is never replaced. */
  async start(java: RemoteDriver): Promise<void> {
    this.#orders = await java.producer("orders", { codec: "zstd", idempotent: true });
    await this.restartTransactional(java);
  }

  async restartTransactional(java: RemoteDriver): Promise<void> {
    this.#payments = await java.transactionalProducer("payments", "payments");
    this.#profiles = await java.transactionalProducer("profiles", "profiles");
  }

  /** Writes to every topic. Every third round aborts its transactions. */
  async round(): Promise<void> {
    const round = this.#round++;
    const commits = round % 3 !== 1;
    const timestamp = this.#profileTimestamp();
    const payments = this.#records(10);
    const profiles = this.#records(4).map(({ value }, at) => ({
      key: `user-${(round + at) % keyCount}`,
      value: at === 0 ? null : value,
      headers: [],
      timestamp,
    }));
    await this.sendOrders();
    await transact(this.#payments, payments, commits);
    await transact(this.#profiles, profiles, commits);
    if (!commits) return;
    this.payments.push(...payments.map(({ value }) => value!));
    for (const { key, value } of profiles) this.profiles.set(key, value);
  }

  async sendOrders(): Promise<void> {
    const records = this.#records(50);
    await this.#orders.send(records);
    this.orders.push(...records.map(({ value }) => value!));
  }

  /** Leaves a transaction open in `payments`. @returns the function that commits it. */
  async openTransaction(java: RemoteDriver): Promise<() => Promise<unknown>> {
    const [name, records] = ["slow", this.#records(3)];
    await java.call("open_producer", { name, config: { "transactional.id": name, "transaction.timeout.ms": 800_000 } });
    await java.call("init_transactions", { name });
    await java.call("begin", { name });
    await java.call("send", { name, topic: "payments", records });
    this.payments.push(...records.map(({ value }) => value!));
    return () => java.call("commit", { name });
  }

  /** Starts a segment of `profiles` with a new key, so that Kafka can compact all earlier records. */
  async rollProfiles(): Promise<void> {
    const key = `last-${this.#round++}`;
    await transact(this.#profiles, [{ key, value: key, headers: [], timestamp: this.#profileTimestamp() }], true);
    this.profiles.set(key, key);
  }

  #profileTimestamp(): number {
    return Date.now() + this.#round * (segmentMs + 1);
  }

  #records(count: number): TestRecord[] {
    this.#count += count;
    return numbered(this.#count - count, this.#count).map((record) => ({ ...record, timestamp: Date.now() }));
  }
}

async function transact(producer: TransactionalProducer, records: TestRecord[], commits: boolean): Promise<void> {
  await producer.begin();
  await producer.send(records);
  await (commits ? producer.commit() : producer.abort());
}
