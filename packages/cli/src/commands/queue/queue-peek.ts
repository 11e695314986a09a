// `varve queue peek`: shows unfinished jobs or dead letters.

import type { PeekedJob } from "@varve/client";
import { deadLetterHeaderPrefix } from "@varve/model";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { toJson } from "../../parsing/line-formats.ts";
import { age } from "../../terminal/age.ts";
import { cell, table } from "../../terminal/table.ts";
import {
  type deadLetterFlags,
  type peekFlags,
  type QueueFlags,
  type scopeFlags,
  scopeOf,
  type stateFlags,
  statesOf,
} from "./flags.ts";
import { withQueue } from "./with-queue.ts";

type Flags = QueueFlags & typeof peekFlags & typeof stateFlags & typeof scopeFlags & typeof deadLetterFlags;

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const { "dead-letter-topic": deadLetterTopic } = flags;
  const states = statesOf(flags);
  if (flags.dead && states !== undefined) throw new UsageError(["give either --dead or --state"]);
  if (!flags.dead && deadLetterTopic !== undefined) throw new UsageError(["--dead-letter-topic needs --dead"]);
  const page = { ...scopeOf(flags), limit: flags.count, after: flags.after, signal };
  const { jobs, next } = await withQueue(invocation, (queues, groupId) =>
    flags.dead ? queues.deadLetters(groupId, { ...page, deadLetterTopic }) : queues.jobs(groupId, { ...page, states }),
  );
  if (flags.format === "json") output.json(jobs.map(jsonOf));
  else if (jobs.length > 0) output.print(tableOf(jobs, flags.dead));
  else if (flags.dead) say("no dead letters");
  else say(`no ${states?.join(" or ") ?? "unfinished"} jobs; --dead shows the dead letters`);
  if (next !== undefined && flags.format !== "json") {
    await output.flush();
    say(`more follow: --after ${next}`);
  }
  return 0;
}

/** Formats jobs or dead letters as a table. Names, ids and priorities get a column only if some job has one. */
function tableOf(jobs: readonly PeekedJob[], isDead: boolean): string {
  const heads = ["TOPIC", "PARTITION", "OFFSET", "DELIVERIES", isDead ? "ERROR" : "STATE", "KEY", "VALUE"];
  const extras = Object.entries({
    NAME: ({ name }: PeekedJob) => name,
    ID: ({ id }: PeekedJob) => id && cell(id),
    PRIORITY: ({ priority }: PeekedJob) => priority,
    LETTER: ({ record }: PeekedJob) => (isDead ? `${record.partition}:${record.offset}` : undefined),
  }).filter(([, cellOf]) => jobs.some(cellOf));
  const rowOf = isDead ? deadLetterRow : jobRow;
  const rows = jobs.map((job) => [...rowOf(job), ...extras.map(([, cellOf]) => cellOf(job) ?? "-")]);
  return table([...heads, ...extras.map(([head]) => head)], rows);
}

export function jsonOf({ record, ...job }: Pick<PeekedJob, "record">): object {
  return { ...toJson(record.topic, record.partition, { ...record, headers: () => record.headers }), ...job };
}

function jobRow({ record, state, deliveryCount, dueTimeMs }: PeekedJob): readonly (string | number)[] {
  const status = dueTimeMs === undefined ? state : `${state} for ${age(dueTimeMs - Date.now())}`;
  return [
    record.topic,
    record.partition,
    record.offset,
    deliveryCount,
    status,
    cell(record.keyText()),
    cell(record.text()),
  ];
}

/** Builds a dead letter's table row. It shows the position of the original job, and not that of the dead letter. */
function deadLetterRow({ record, deliveryCount, error }: PeekedJob): readonly (string | number)[] {
  const origin = ["topic", "partition", "offset"].map((field) => cell(record.header(deadLetterHeaderPrefix + field)));
  return [...origin, deliveryCount, cell(error), cell(record.keyText()), cell(record.text())];
}
