// A workload of proposals, reads and snapshots. Responses are checked against the cluster's
// commits.

import { ClusterError } from "@varve/model";
import { DiskError, sleep } from "@varve/runtime";
import type { Random } from "@varve/sim";
import { bytesOf } from "../log-listener.ts";
import { patient } from "../platform.ts";
import type { Incarnation } from "./cluster.ts";
import type { Promises } from "./safety-checker.ts";

export interface Busy {
  readonly random: Random;
  readonly promises: Promises;
  /** Between two requests of one kind, on average. */
  readonly thinkMs: number;
  proposals: number;
  /** Nothing more is begun. */
  isOver: boolean;
  readonly count: (what: string) => void;
}

type Work = (busy: Busy, instance: Incarnation) => Promise<void>;

/** Runs a workload on a process until it dies. */
export function busily(busy: Busy, instance: Incarnation): void {
  for (const [work, share] of [
    [propose, 1],
    [read, 3],
    [saveSnapshot, 20],
  ] as const) {
    void repeat(busy, instance, work, share * busy.thinkMs);
  }
}

async function repeat(busy: Busy, instance: Incarnation, work: Work, pauseMs: number): Promise<void> {
  for (;;) {
    await sleep(instance.ports.clock, busy.random.exponential(pauseMs));
    if (busy.isOver) return;
    try {
      await work(busy, instance);
    } catch (error) {
      // The storage has failed, and with it the process ends.
      if (!(error instanceof DiskError)) throw error;
    }
  }
}

async function propose(busy: Busy, { name, machine, quorum }: Incarnation): Promise<void> {
  const { current } = machine;
  if (current.kind !== "leader") return;
  const { random, promises, count } = busy;
  busy.proposals += 1;
  const texts = Array.from({ length: random.pick([1, 1, 2, 3, 12]) }, (_, at) => `${name}-${busy.proposals}.${at}`);
  const before = machine.entries.length;
  const outcome = await quorum!.propose(texts.map(bytesOf), current.term);
  count(outcome);
  if (outcome !== "committed") return;
  const expected = texts.map((text) => `${current.term} ${text}`);
  const given = machine.entries.slice(before).filter((entry) => !entry.endsWith(" "));
  if (given.join() !== expected.join())
    promises.broken(`${name}: the commit index is ${expected.join()}, and it was given ${given.join()}`);
}

async function read({ promises, count }: Busy, { name, machine, quorum }: Incarnation): Promise<void> {
  if (machine.current.kind !== "leader") return;
  const known = promises.committed.length;
  try {
    const index = await quorum!.committedIndex(patient);
    if (index < known) promises.broken(`${name}: a read at ${index}, ${known} were committed before it was asked`);
    count("read");
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
  }
}

async function saveSnapshot({ random, count }: Busy, { machine, quorum }: Incarnation): Promise<void> {
  if (machine.entries.length <= machine.snapshotIndex + 3) return;
  const snapshot = machine.toSnapshot(random.integer(1, 8));
  machine.snapshotIndex = snapshot.index;
  await quorum!.saveSnapshot(snapshot);
  count("snapshot");
}
