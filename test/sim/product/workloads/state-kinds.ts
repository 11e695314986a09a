// Each kind of pipeline with state, with a plain model of its results.

import type { ConsumerRecord, Pipeline, Transaction, Varve } from "@varve/client";
import { aggregate, joinStreams, joinTable, keyedState, orderedPipeline, stateTable } from "@varve/client/state";
import type { Instance } from "./instances.ts";

export interface Names {
  readonly id: string;
  readonly sales: string;
  readonly refunds: string;
  /** A compacted topic, whose row for each of `customers` is that customer's name in capitals. */
  readonly rows: string;
  readonly output: string;
  readonly late: string;
}

export interface StateInstance extends Names, Pick<Instance, "options"> {
  /** Writes a result to `output`. A handler returns what this returns. */
  emit(tx: Pick<Transaction, "send">, result: string): unknown;
}

export interface StateKind {
  readonly name: string;
  /** The inputs besides `sales`. */
  readonly reads?: "refunds" | "rows";
  /** Whether the rows have later timestamps than the sales. */
  readonly hasLaterRows?: boolean;
  /** The sales that arrive after their window has closed. Only a kind that has this method gets such sales. */
  lateOf?(sales: readonly ConsumerRecord[]): ConsumerRecord[];
  /** Whether an instance ends by itself, and is then started again. */
  readonly isBounded?: boolean;
  start(varve: Varve, instance: StateInstance): Pipeline;
  /** The results, once every window has closed. The inputs are in the order of their partitions' logs. */
  model(sales: readonly ConsumerRecord[], refunds: readonly ConsumerRecord[]): string[];
  /** Reads the state from outside. @returns its differences from the model. */
  checkState?(varve: Varve, id: string, sales: readonly ConsumerRecord[]): Promise<string[]>;
}

export const customers: readonly string[] = ["ada", "bob", "cy", "di"];
/** The customer whose row is deleted. */
export const formerCustomer = "di";
/** Records with this key only move stream time. Results that start with it do not count. */
export const edgeKey = "edge";
export const graceMs = 4_000;

const sizeMs = 2_000;
const gapMs = 1_000;
const withinMs = 1_000;
/** The sales are a day old, so no pause may close their windows. */
const eventTime = { graceMs };

/** A value ends with a number that is unique in its run. */
const amountOf = (record: ConsumerRecord) => Number(record.text().split("-")[1]) + 1;
const sumOf = (records: readonly ConsumerRecord[]) => records.reduce((sum, record) => sum + amountOf(record), 0);
const keyOf = (record: ConsumerRecord) => record.keyText()!;
const regionOf = (record: ConsumerRecord) => (keyOf(record) === edgeKey ? edgeKey : `region${amountOf(record) % 3}`);

const keyed: StateKind = {
  name: "keyed-state",
  start: (varve, { id, sales, options, emit }) =>
    varve.pipeline({ ...options, id, topics: sales, state: keyedState<number>() }, (sale, tx) => {
      const total = (tx.state.get(keyOf(sale)) ?? 0) + amountOf(sale);
      tx.state.set(keyOf(sale), total);
      return emit(tx, `${keyOf(sale)} ${total}`);
    }),
  model: (sales) =>
    [...Map.groupBy(sales, keyOf)].flatMap(([key, all]) => all.map((_, at) => `${key} ${sumOf(all.slice(0, at + 1))}`)),
  async checkState(varve, id, sales) {
    await using totals = await stateTable(varve, id);
    return [...Map.groupBy(sales, keyOf)]
      .filter(([key, all]) => totals.get(key) !== sumOf(all))
      .map(([key, all]) => `the state of ${key} is ${totals.get(key)}, not ${sumOf(all)}`);
  },
};

function startSums({ id, sales, options, emit }: StateInstance, varve: Varve, own: object): Pipeline {
  const sum = { initial: 0, add: (total: number, record: ConsumerRecord) => total + amountOf(record) };
  const all = { ...options, ...eventTime, ...sum, id, topics: sales, window: { sizeMs }, ...own };
  return aggregate(varve, all, ({ key, startMs, value }, tx) => emit(tx, `${key} ${startMs} ${value}`));
}

function timeWindows(name: string, advanceMs: number, groupBy?: (record: ConsumerRecord) => string): StateKind {
  return {
    name,
    start: (varve, instance) => startSums(instance, varve, { window: { sizeMs, advanceMs }, groupBy }),
    model(sales) {
      const members = sales.flatMap((sale) =>
        Array.from({ length: sizeMs / advanceMs }, (_, back) => {
          const startMs = sale.timestamp - (sale.timestamp % advanceMs) - back * advanceMs;
          return { window: `${(groupBy ?? keyOf)(sale)} ${startMs}`, sale };
        }),
      );
      const windows = Map.groupBy(members, ({ window }) => window);
      return Array.from(windows, ([window, inside]) => `${window} ${sumOf(inside.map(({ sale }) => sale))}`);
    },
  };
}

const lateRecords: StateKind = {
  ...timeWindows("late-records", sizeMs),
  start: (varve, instance) => startSums(instance, varve, {}),
  lateOf(sales) {
    const streamTimes = new Map<number, number>();
    return sales.filter(({ partition, timestamp }) => {
      streamTimes.set(partition, Math.max(streamTimes.get(partition) ?? 0, timestamp));
      return timestamp - (timestamp % sizeMs) + sizeMs + graceMs <= streamTimes.get(partition)!;
    });
  },
};

const sessions: StateKind = {
  name: "sessions",
  start: (varve, instance) =>
    startSums(instance, varve, { window: { gapMs }, merge: (one: number, other: number) => one + other }),
  model: (sales) =>
    [...Map.groupBy(sales, keyOf)].flatMap(([key, all]) => {
      const runs: ConsumerRecord[][] = [];
      for (const sale of all.sort((one, other) => one.timestamp - other.timestamp)) {
        if (runs.length === 0 || sale.timestamp - runs.at(-1)!.at(-1)!.timestamp > gapMs) runs.push([]);
        runs.at(-1)!.push(sale);
      }
      return runs.map((run) => `${key} ${run[0]!.timestamp} ${sumOf(run)}`);
    }),
};

const pairOf = (sale?: ConsumerRecord, refund?: ConsumerRecord) =>
  `${keyOf((sale ?? refund)!)} ${sale?.text()} ${refund?.text()}`;

const streamJoin = (kind: "inner" | "left" | "outer"): StateKind => ({
  name: `${kind}-join`,
  reads: "refunds",
  start: (varve, { id, sales, refunds, options, emit }) =>
    joinStreams(
      varve,
      { ...options, ...eventTime, id, left: sales, right: refunds, withinMs, kind },
      (sale, refund, tx) => emit(tx, pairOf(sale, refund)),
    ),
  model(sales, refunds) {
    const near = (record: ConsumerRecord, others: readonly ConsumerRecord[]) =>
      others.filter(
        (other) => keyOf(other) === keyOf(record) && Math.abs(other.timestamp - record.timestamp) <= withinMs,
      );
    return [
      ...sales.flatMap((sale) => near(sale, refunds).map((refund) => pairOf(sale, refund))),
      ...sales.filter((sale) => kind !== "inner" && near(sale, refunds).length === 0).map((sale) => pairOf(sale)),
      ...refunds
        .filter((refund) => kind === "outer" && near(refund, sales).length === 0)
        .map((refund) => pairOf(undefined, refund)),
    ];
  },
});

const tableJoin = (name: string, own: object): StateKind => ({
  name,
  reads: "rows",
  start: (varve, { id, sales, rows, options, emit }) =>
    joinTable(varve, { ...options, ...own, id, stream: sales, table: rows }, (sale, row, tx) =>
      emit(tx, `${keyOf(sale)} ${sale.text()} ${row?.text()}`),
    ),
  model: (sales) =>
    sales.map(
      (sale) =>
        `${keyOf(sale)} ${sale.text()} ${keyOf(sale) === formerCustomer ? undefined : keyOf(sale).toUpperCase()}`,
    ),
});

const isOdd = (sale: ConsumerRecord) => amountOf(sale) % 2 === 1;

/** Filters, and has values that are large enough to stay decoded. */
const repartitioned: StateKind = {
  name: "repartitioned",
  start(varve, { id, sales, options, emit }) {
    const initial = { sum: 0, padding: "x".repeat(300) };
    const add = (value: typeof initial, sale: ConsumerRecord) =>
      Object.assign(value, { sum: value.sum + amountOf(sale) });
    const all = { ...options, ...eventTime, id, topics: sales, window: { sizeMs }, initial, add };
    return aggregate(varve, { ...all, repartition: true, filter: isOdd }, ({ key, startMs, value }, tx) =>
      emit(tx, `${key} ${startMs} ${value.sum}`),
    );
  },
  model: (sales) => timeWindows("", sizeMs).model(sales.filter(isOdd), []),
};

/** Tumbling windows that are made of timers and of lists that expire. */
const timers: StateKind = {
  ...timeWindows("timers", sizeMs),
  start(varve, { id, sales, options, emit }) {
    const state = keyedState({
      ...eventTime,
      ttlMs: 2 * sizeMs,
      onTimer: ({ key }, tx) =>
        emit(tx, `${key} ${[...tx.state.listOf<number>(key)].reduce((sum, one) => sum + one, 0)}`),
    });
    return varve.pipeline({ ...options, id, topics: sales, state }, (sale, tx) => {
      const startMs = sale.timestamp - (sale.timestamp % sizeMs);
      tx.state.listOf(`${keyOf(sale)} ${startMs}`).push(amountOf(sale));
      tx.state.setTimer(`${keyOf(sale)} ${startMs}`, startMs + sizeMs);
    });
  },
};

/** Tumbling windows that are made of expiring values, with each sale in a set and in a map. */
const expiries: StateKind = {
  ...timeWindows("expiries", sizeMs),
  start(varve, { id, sales, options, emit }) {
    const state = keyedState<true>({
      ...eventTime,
      async onExpire({ key }, tx) {
        const [amounts, seen] = await tx.state.keys({ prefix: `${key} ` });
        const [map, set] = [tx.state.mapOf<number>(amounts!), tx.state.setOf(seen!)];
        const total = [...set].reduce((sum, sale) => sum + map.get(sale)!, 0);
        for (const collection of [map, set]) collection.clear();
        await emit(tx, `${key} ${total}`);
      },
    });
    return varve.pipeline({ ...options, id, topics: sales, state }, (sale, tx) => {
      const ageMs = sale.timestamp % sizeMs;
      const key = `${keyOf(sale)} ${sale.timestamp - ageMs}`;
      tx.state.set(key, true, { ttlMs: sizeMs - ageMs });
      tx.state.mapOf(`${key} amounts`).set(sale.text(), amountOf(sale));
      tx.state.setOf(`${key} seen`).add(sale.text());
    });
  },
};

/** Each run closes its last windows, so each sale is either in one window or late. Both go to the output. */
const boundedRuns: StateKind = {
  name: "bounded-runs",
  isBounded: true,
  start(varve, { id, sales, output, options, emit }) {
    const list = { initial: [] as string[], add: (all: string[], sale: ConsumerRecord) => [...all, sale.text()] };
    const all = { ...options, ...eventTime, ...list, id, topics: sales, window: { sizeMs }, lateTopic: output };
    return aggregate(varve, { ...all, until: "end", closeAtEnd: true }, async ({ value }, tx) => {
      for (const sale of value) await emit(tx, sale);
    });
  },
  model: (sales) => sales.map((sale) => sale.text()),
};

const ordered: StateKind = {
  name: "ordered-pipeline",
  start: (varve, { id, sales, options, emit }) =>
    orderedPipeline(varve, { ...options, id, topics: sales }, (sale, tx) => emit(tx, sale.text())),
  model: (sales) => sales.map((sale) => sale.text()),
};

export const stateKinds: readonly StateKind[] = [
  keyed,
  timeWindows("tumbling", sizeMs),
  timeWindows("hopping", sizeMs / 2),
  sessions,
  timeWindows("regrouped", sizeMs, regionOf),
  lateRecords,
  streamJoin("inner"),
  streamJoin("left"),
  streamJoin("outer"),
  tableJoin("table-join", {}),
  { ...tableJoin("table-first-join", { tableFirst: true }), hasLaterRows: true },
  tableJoin("repartitioned-join", { repartition: true, graceMs }),
  repartitioned,
  timers,
  expiries,
  boundedRuns,
  ordered,
];
