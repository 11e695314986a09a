// A pipeline counts its input by key. The input is deleted by mistake and restored, and the pipeline starts again.

import { keyedState, rebuildState, StateError, stateTable } from "@varve/client/state";
import { problem } from "../ledger.ts";
import type { Client } from "../workload.ts";
import { restoring } from "./copiers.ts";
import { createTopics, pipelineOptions, read } from "./resources.ts";
import { inRounds, type Round, repeatIf, type Step } from "./rounds.ts";

export const restoredInput = inRounds({
  name: "restored-input",
  guarantee: "a pipeline counts no record of a restored input twice, but stops until its state is rebuilt",
  // More partitions would stop the pipeline for another reason.
  hasFixedTopics: true,
  stepsOf,
});

function stepsOf({ name: id, random, report }: Round): Step[] {
  const input = `${id}.in`;
  const { backUp, restore } = restoring({ from: input, to: input });

  const send: Step = ({ varve }) =>
    varve.send(
      input,
      Array.from({ length: 6 }, () => ({ key: random.pick(["a", "b", "c", "d"]), value: "1" })),
    );

  /** Runs the pipeline to the end of its input. @throws while a total is too low. */
  async function count(client: Client): Promise<void> {
    const options = { ...pipelineOptions, id, topics: input, state: keyedState<number>(), until: "end" } as const;
    await client.varve.pipeline(options, (record, { state }) => {
      state.set(record.keyText()!, (state.get(record.keyText()!) ?? 0) + 1);
    });
    await using totals = await stateTable(client.varve, id);
    const byKey = Map.groupBy(await read(client, input), (record) => record.keyText()!);
    const surplusOf = (key: string) => Number(totals.get(key) ?? 0) - byKey.get(key)!.length;
    const keys = [...byKey.keys()];
    report(
      problem(
        "keys are counted too often",
        keys.filter((key) => surplusOf(key) > 0),
      ),
    );
    repeatIf(
      problem(
        "keys are not fully counted",
        keys.filter((key) => surplusOf(key) < 0),
      ),
    );
  }

  return [
    (client) => createTopics(client, [input]).then(() => send(client)),
    ...random.pick([
      [count, backUp],
      [backUp, count],
      [count, backUp, send, count],
    ]),
    async ({ varve: { admin } }) => {
      if ((await admin.listTopics()).some(({ name }) => name === input)) await admin.deleteTopic(input);
    },
    restore,
    (client) =>
      count(client).catch((error: unknown) => {
        if (!(error instanceof StateError && error.reason === "rewound")) throw error;
      }),
    ({ varve }) => rebuildState(varve, id, { from: "earliest" }),
    send,
    count,
  ];
}
