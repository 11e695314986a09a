// Copies one topic under a new id, by a replay or by a backup and a restore, with drawn options.

import { createBackup, Repository, Restore } from "@varve/backup";
import type { Admin } from "@varve/client";
import { compileFilter, type ReplayProgress, type ReplaySpec, runReplay, verifyReplay } from "@varve/replay";
import { MemoryFiles } from "../../../../packages/replay/test/memory-files.ts";
import type { Client } from "../workload.ts";
import type { Round, Step } from "./rounds.ts";

// The first filter imports a module in real time, which must not happen in the middle of a seed.
await compileFilter("true");

export interface Copy {
  readonly from: string;
  readonly to: string;
  /** Only a replay has a filter. */
  readonly where?: string | undefined;
}

/** A replay whose first attempts are interrupted, or lose their machine while they write a checkpoint. */
export function replaying({ random, report }: Round, { from, to, where }: Copy): Record<"run" | "verify", Step> {
  const ports = new MemoryFiles();
  const spec: ReplaySpec = {
    topic: from,
    to: { topic: to, compression: random.pick([undefined, "gzip"]) },
    where,
    stateDirectory: "state",
    ...random.pick([{}, { rate: 5 }, { rate: 20 }, { speed: 2 }]),
  };
  const mishaps = Array.from({ length: random.below(3) }, () => random.pick(["interrupt", "power loss"]));
  return {
    async run({ varve }) {
      const mishap = mishaps.pop();
      const interruption = new AbortController();
      const writtenMax = mishap === "interrupt" ? random.integer(1, 10) : Number.POSITIVE_INFINITY;
      const onProgress = ({ written }: ReplayProgress) => {
        if (written >= writtenMax) interruption.abort(new Error("a planned interruption"));
      };
      ports.endProcess();
      ports.changesLeft = mishap === "power loss" ? random.below(30) : Number.POSITIVE_INFINITY;
      await runReplay(varve, spec, { ports, signal: interruption.signal, onProgress }).catch((error: unknown) => {
        if (ports.changesLeft < 0) ports.losePower(random.chance(0.5));
        throw error;
      });
    },
    async verify({ varve }) {
      const { equal, missing, extra, changed } = await verifyReplay(varve, spec, { ports });
      if (!equal) report([`verify finds ${missing} missing, ${extra} extra and ${changed} changed records`]);
    },
  };
}

/** A partial backup of one topic, and its restore into the same cluster. */
export function restoring({ from, to }: Copy): Record<"backUp" | "restore", Step> {
  let id: string | undefined;
  return {
    backUp: (client) =>
      asOperator(client, async ({ backupCalls }, repository) => {
        id = (await createBackup(backupCalls, repository, { topics: from, signal: client.signal })).manifest.id;
      }),
    restore: (client) =>
      asOperator(client, async (admin, repository) => {
        // An earlier attempt may have finished without learning of it.
        if (await isOpen(admin, to)) return;
        const options = { id, topic: from, name: to, signal: client.signal };
        await (await Restore.prepare(admin.backupCalls, repository, options)).run();
      }),
  };
}

async function isOpen(admin: Admin, topic: string): Promise<boolean> {
  if (!(await admin.listTopics()).some(({ name }) => name === topic)) return false;
  return !(await admin.describeConfigs(topic)).some(({ key, value }) => key === "restore.id" && value);
}

async function asOperator(
  client: Client,
  work: (admin: Admin, repository: Repository) => Promise<void>,
): Promise<void> {
  const { ports, connect } = client.operator!;
  const varve = await connect();
  await work(varve.admin, new Repository(ports)).finally(() => varve.close());
}
