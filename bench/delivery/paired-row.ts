// A row that compares two loads on systems that stay up for all of its pairs.

import { tmpdir } from "node:os";
import { connect, type Varve } from "@varve/client";
import { freePort } from "../../test/peers/free-port.ts";
import { spawnBroker } from "../broker-process.ts";
import type { Measure } from "../figures.ts";
import { interleaved, type Row } from "../row.ts";

export interface Stage {
  /** A client of one Varve broker. */
  readonly varve: Varve;
  readonly bootstrap: readonly string[];
  /** The Kafka listener of that broker. */
  readonly kafkaAddress: string;
  readonly directory: string;
  readonly resources: AsyncDisposableStack;
  readonly isQuick: boolean;
}

/** @param topic a name that has not been used. */
type Cell = (topic: string) => Promise<number>;

/** Untimed pairs, for the JIT compilers. */
const warmUpPairs = 3;

export function pairedRow(
  name: string,
  about: string,
  measure: Measure,
  cells: (stage: Stage) => Promise<readonly [Cell, Cell]>,
): Row {
  return {
    name,
    about,
    pairs: 5,
    longSeconds: 3,
    measures: { [name]: measure },
    async open({ directory, isQuick }) {
      await using resources = new AsyncDisposableStack();
      const kafkaAddress = `127.0.0.1:${await freePort()}`;
      const broker = resources.adopt(
        await spawnBroker({ directory, flags: ["--kafka-listener", kafkaAddress] }),
        async (started) => void (await started.end("SIGTERM")),
      );
      const bootstrap = [broker.address];
      const varve = resources.use(await connect(bootstrap));
      const kept = resources.use(new AsyncDisposableStack());
      const [ours, baseline] = await cells({
        varve,
        bootstrap,
        kafkaAddress,
        directory: directory || tmpdir(),
        resources: kept,
        isQuick,
      });
      let topicCount = 0;
      const pair = async (at: number) => {
        const [value, floor] = await interleaved(at, [
          () => ours(`t${topicCount++}`),
          () => baseline(`t${topicCount++}`),
        ] as const);
        return { [name]: { value, floor } };
      };
      for (let at = 0; at < (isQuick ? 0 : warmUpPairs); at++) await pair(at);
      const owned = resources.move();
      return { pair, close: () => owned.disposeAsync() };
    },
  };
}
