// `varve queue peek`: shows unfinished jobs or dead letters.

import type { PeekedJob } from "@varve/client";
import { deadLetterHeaderPrefix } from "@varve/model";
import type { Invocation } from "../definition/command.ts";
import { toJson } from "../parsing/line-formats.ts";
import { type peekFlags, type QueueFlags, type scopeFlags, scopeOf } from "../queue/flags.ts";
import { withQueue } from "../queue/with-queue.ts";
import { age } from "../terminal/age.ts";
import { table } from "../terminal/table.ts";

const cellLengthMax = 60;

export async function run(invocation: Invocation<QueueFlags & typeof peekFlags & typeof scopeFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const options = { ...scopeOf(flags), limit: flags.count, deadLetters: flags.dead, signal };
  const jobs = await withQueue(invocation, (queues, groupId) => queues.peek(groupId, options));
  if (flags.format === "json") output.json(jobs.map(jsonOf));
  else if (jobs.length === 0) say(flags.dead ? "no dead letters" : "no unfinished jobs; --dead shows the dead letters");
  else if (flags.dead)
    output.print(
      table(["TOPIC", "PARTITION", "OFFSET", "DELIVERIES", "ERROR", "KEY", "VALUE"], jobs.map(deadLetterRow)),
    );
  else output.print(table(["TOPIC", "PARTITION", "OFFSET", "DELIVERIES", "STATE", "KEY", "VALUE"], jobs.map(jobRow)));
  return 0;
}

function jsonOf({ record, ...job }: PeekedJob): object {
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

/** Shows where the job came from, not where its dead letter is. */
function deadLetterRow({ record, deliveryCount, error }: PeekedJob): readonly (string | number)[] {
  const origin = ["topic", "partition", "offset"].map((field) => cell(record.header(deadLetterHeaderPrefix + field)));
  return [...origin, deliveryCount, cell(error), cell(record.keyText()), cell(record.text())];
}

function cell(text: string | undefined): string {
  if (!text) return "-";
  return text.length > cellLengthMax ? `${text.slice(0, cellLengthMax - 1)}…` : text;
}
