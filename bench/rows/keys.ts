// A log per key: conditional appends against JetStream and Emmett, and the index's lookups, memory and cost.

import { connect, type Varve } from "@varve/client";
import { settled } from "../broker-process.ts";
import { emmettKeys, jetStreamKeys, type KeyWriter, type OpenKey, varveKeys } from "../keys/stores.ts";
import { spawnProbedBroker } from "../probed-broker.ts";
import { interleaved, type Row, rowOfPairs, shown } from "../row.ts";
import { atLeast, rateOf, startVarve, warmRow } from "../warm-row.ts";

const text = "event ".repeat(33);
let keyCount = 0;

function appendRate(open: (key: string) => Pick<KeyWriter, "append">, seconds: number): Promise<number> {
  return rateOf(64, seconds, () => {
    const writer = open(`k${keyCount++}`);
    return () => writer.append(text).then(() => 1);
  });
}

/** Each command reads its key's history and appends to it. A key gets ten. */
function commandRate(open: OpenKey, seconds: number): Promise<number> {
  return rateOf(1, seconds, () => async () => {
    const writer = open(`k${keyCount++}`);
    for (let length = 0; length < 10; length++) {
      if ((await writer.read()) !== length) throw new Error("a read missed a record");
      await writer.append(text);
    }
    return 10;
  });
}

function appendRow(name: string, nodes: number): Row {
  const about = `conditional appends of 200 bytes on ${nodes} node(s) with fsync; against JetStream, and Emmett on one PostgreSQL`;
  const measures = {
    "64 writers, JetStream": atLeast("appends/s", 5),
    "64 writers, Emmett": atLeast("appends/s", 2),
    "one writer that reads first, Emmett": atLeast("appends/s", 1),
  };
  return warmRow({ name, about, measures }, async (resources, { directory, seconds }) => {
    const varve = await varveKeys(await startVarve(resources, directory, nodes), "keys");
    const [jetStream, emmett] = [await jetStreamKeys(resources, nodes), await emmettKeys(resources)];
    return async (at) => {
      const cells = [varve, jetStream, emmett].map((open) => () => appendRate(open, seconds));
      cells.push(...[varve, emmett].map((open) => () => commandRate(open, seconds)));
      const [value, ofJetStream, ofEmmett, alone, emmettAlone] = await interleaved(at, cells);
      return {
        "64 writers, JetStream": { value: value!, floor: ofJetStream! },
        "64 writers, Emmett": { value: value!, floor: ofEmmett! },
        "one writer that reads first, Emmett": { value: alone!, floor: emmettAlone! },
      };
    };
  });
}

function bulkRow(name: string, nodes: number): Row {
  const about = `keyed bulk writes on ${nodes} node(s) with fsync; a topic with key.index against one without`;
  const measures = { "1 KiB": atLeast("records/s", 0.7), "100 B": atLeast("records/s", 0.7) };
  return warmRow({ name, about, measures }, async (resources, { directory, seconds }) => {
    const varve = await startVarve(resources, directory, nodes);
    const cell = (bytes: number, isIndexed: boolean) => async () => {
      const [topic, value] = [`t${keyCount++}`, new Uint8Array(bytes)];
      await varve.admin.createTopic({ name: topic, partitions: 6, config: { "key.index": isIndexed } });
      const rate = await rateOf(8, seconds, () => async () => {
        const records = Array.from({ length: 2_000 }, () => ({ key: `k${keyCount++}`, value }));
        return (await varve.send(topic, records)).length;
      });
      await varve.admin.deleteTopic(topic);
      return rate;
    };
    return async (at) => {
      const cells = [cell(1_024, true), cell(1_024, false), cell(100, true), cell(100, false)] as const;
      const [large, largeFloor, small, smallFloor] = await interleaved(at, cells);
      return { "1 KiB": { value: large, floor: largeFloor }, "100 B": { value: small, floor: smallFloor } };
    };
  });
}

const historyKeys = 2_000;

const lookupRow = rowOfPairs(
  {
    name: "keys-read",
    about:
      "one broker with ten million bulk-loaded keys: warm reads of a key whose ten records are spread over the log",
    pairs: 1,
    longSeconds: 3,
    measures: {
      p50: { unit: "ms", goal: shown },
      p99: { unit: "ms", goal: { kind: "at most", value: 5 } },
      "live memory, beyond a topic without the index": { unit: "MiB", goal: { kind: "at most", value: 32 } },
    },
  },
  async ({ directory, isQuick }) => {
    const perTenth = isQuick ? 10 * historyKeys : 1_000_000;
    const value = new Uint8Array(100);
    async function load(isIndexed: boolean, measure: (varve: Varve) => Promise<unknown>): Promise<number> {
      await using broker = await spawnProbedBroker({ directory });
      await using varve = await connect(broker.address);
      await varve.admin.createTopic({ name: "keys", partitions: 6, config: { "key.index": isIndexed } });
      const step = perTenth / historyKeys;
      for (let from = 0; from < 10 * perTenth; from += 10_000) {
        const keyAt = (at: number) => (at % step === 0 ? `history-${(at % perTenth) / step}` : `k${at}`);
        await varve.send(
          "keys",
          Array.from({ length: 10_000 }, (_, at) => ({ key: keyAt(from + at), value })),
        );
      }
      await settled(broker.pid);
      await measure(varve);
      return await broker.liveBytes();
    }
    const times: number[] = [];
    const indexedBytes = await load(true, async (varve) => {
      for (let at = -(isQuick ? 0 : 2 * historyKeys); at < historyKeys; at++) {
        const startMs = performance.now();
        const { records } = await varve.key("keys", `history-${Math.abs(at * 773) % historyKeys}`).read();
        if (records.length !== 10) throw new Error(`a history has ${records.length} records`);
        // The first two rounds compile the code.
        if (at >= 0) times.push(performance.now() - startMs);
      }
    });
    times.sort((one, other) => one - other);
    return {
      p50: { value: times[times.length >> 1]! },
      p99: { value: times[Math.floor(0.99 * times.length)]! },
      "live memory, beyond a topic without the index": {
        value: (indexedBytes - (await load(false, async () => {}))) / 2 ** 20,
      },
    };
  },
);

export const keyRows: readonly Row[] = [
  appendRow("keys-append", 1),
  appendRow("keys-three-append", 3),
  bulkRow("keys-bulk", 1),
  bulkRow("keys-three-bulk", 3),
  lookupRow,
];
