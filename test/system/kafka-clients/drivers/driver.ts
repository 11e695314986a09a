// The operations that the shared scenarios need from a client.

/** In the order of their ids in a batch's attributes. */
export const codecs = ["none", "gzip", "snappy", "lz4", "zstd"] as const;
export type Codec = (typeof codecs)[number];

/** Keys and values are Latin-1 strings, one character per byte, so that any bytes survive JSON. */
export interface TestRecord {
  readonly key: string | null;
  readonly value: string | null;
  readonly headers: readonly (readonly [name: string, value: string | null])[];
  readonly timestamp: number;
}

export interface StoredRecord extends TestRecord {
  readonly offset: number;
}

export interface ProducerOptions {
  readonly codec?: Codec;
  readonly acks?: -1 | 0 | 1;
  readonly idempotent?: boolean;
}

/** Writes to partition 0. A failed write rejects `send` or `close`. */
export interface Producer {
  send(records: readonly TestRecord[]): Promise<unknown>;
  close(): Promise<unknown>;
}

export type GroupProtocol = "eager" | "cooperative" | "consumer";

/** Starts at the committed or else the earliest offset, and commits in the background. */
export interface Member {
  /** Its current assignment, and every value that it has received. */
  state(): Promise<{ readonly partitions: readonly number[]; readonly values: readonly (string | null)[] }>;
  close(): Promise<unknown>;
}

export interface Driver {
  readonly codecs: readonly Codec[];
  readonly groupProtocols: readonly GroupProtocol[];
  /** Set if the client always stamps records with the current time. */
  readonly ignoresTimestamps?: boolean;
  producer(topic: string, options: ProducerOptions): Promise<Producer>;
  /** Reads `count` records of partition 0, starting at `offset`. */
  read(topic: string, offset: number, count: number): Promise<readonly StoredRecord[]>;
  offsetForTime(topic: string, timestamp: number): Promise<number>;
  join(topic: string, group: string, protocol: GroupProtocol): Promise<Member>;
}

export interface TransactionalProducer extends Producer {
  begin(): Promise<unknown>;
  /** Commits an offset in partition 0 of `topic` with the transaction. */
  sendOffset(group: string, topic: string, offset: number): Promise<unknown>;
  commit(): Promise<unknown>;
  abort(): Promise<unknown>;
}

/** Its members read only committed records. */
export interface TransactionalDriver extends Driver {
  /** Has fenced its predecessors by the time that its first `begin` resolves. */
  transactionalProducer(topic: string, transactionalId: string): Promise<TransactionalProducer>;
}

export function toBytes(text: string | null): Buffer | null {
  return text === null ? null : Buffer.from(text, "latin1");
}

export function toText(bytes: Uint8Array | null | undefined): string | null {
  return bytes === null || bytes === undefined ? null : Buffer.from(bytes).toString("latin1");
}
