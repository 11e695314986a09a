// `varve mirror status`: lists the mirrors, or one with its topics.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { counted, table } from "../../terminal/table.ts";
import { behindText, findMirror, problemLines, warningLines } from "./status.ts";

export async function run(
  invocation: Invocation<typeof formatFlags & typeof connectionFlags & typeof timeoutFlags>,
): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const all = await withCluster(invocation, ({ admin }) => admin.mirrors.list({ signal }));
  const one = args[0] === undefined ? undefined : findMirror(all, args[0]);
  if (flags.format === "json") {
    output.json(one ?? all);
    return 0;
  }
  const mirrors = one === undefined ? all : [one];
  const rows = mirrors.map((mirror) => {
    const { name, from, isPromoting, isPaused, isStandby, topicCount, groupCount, lag } = mirror;
    const trouble = mirror.topics.find(({ state }) => state === "paused" || state === "failing")?.state;
    const role = isPromoting ? "promoting" : isPaused ? "paused" : isStandby ? "standby" : "copying";
    const state = [role, trouble ?? (mirror.problems.length > 0 ? "failing" : [])].flat().join(", ");
    return [name, from, state, topicCount, groupCount, lag, behindText(mirror)];
  });
  const parts = [
    rows.length === 0 ? "no mirrors" : table(["MIRROR", "SOURCE", "STATE", "TOPICS", "GROUPS", "LAG", "BEHIND"], rows),
  ];
  if (one !== undefined && one.topics.length > 0) {
    const topics = one.topics.map(({ name, partitionCount, state, lag }) => [name, partitionCount, state, lag]);
    const rest = one.topicCount - topics.length;
    parts.push(
      table(["TOPIC", "PARTITIONS", "STATE", "LAG"], topics) +
        (rest > 0 ? `\nand ${counted(rest, "more topic")}, with no more lag or problems than these` : ""),
    );
  }
  const notes = mirrors.flatMap((mirror) => [...problemLines(mirror), ...warningLines(mirror)]);
  output.print([...parts, notes.join("\n")].filter((part) => part !== "").join("\n\n"));
  return 0;
}
