// The Pulsar gateway against Pulsar standalone.

import { startPulsar } from "../../test/peers/pulsar/standalone.ts";
import { startGateway, thenSettled } from "../protocols/gateway-process.ts";
import { pulsarLoad } from "../protocols/java-loads.ts";
import { interleaved, type Row } from "../row.ts";

const seconds = 5;

export const versusPulsar: Row = {
  name: "pulsar",
  about: "Pulsar's Java client with 1 KiB messages and a Shared consumer: one broker against Pulsar, both with fsync",
  pairs: 3,
  longSeconds: seconds,
  measures: { throughput: { unit: "messages/s", goal: { kind: "ratio at least", ratio: 1 } } },
  async open({ directory, isQuick }) {
    await using resources = new AsyncDisposableStack();
    const ours = resources.use(await startGateway(directory, "pulsar", [], { VARVE_PULSAR_SHARED_BATCHES: "true" }));
    const theirs = resources.use(await startPulsar(["-Xms1g", "-Xmx2g"]));
    let runs = 0;
    const cell = (pid: number, port: number) => () => thenSettled(pid, pulsarLoad(port, `run${runs++}`, seconds));
    const pair = async (at: number) => {
      const [value, floor] = await interleaved(at, [cell(ours.pid, ours.port), cell(theirs.pid, theirs.port)] as const);
      return { throughput: { value, floor } };
    };
    // Untimed, for the JIT compilers.
    if (!isQuick) await pair(0);
    const owned = resources.move();
    return { pair, close: () => owned.disposeAsync() };
  },
};
