// `varve group desc`: shows a group's members, their partitions, its committed offsets and its dead letters.

import { assignmentText } from "@varve/client/tooling";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { counted, printable, table } from "../../terminal/table.ts";
import { lettersAdvice, lettersOf, lettersText } from "./dead-letters.ts";
import type { GroupFlags } from "./flags.ts";
import { pipelineText } from "./pipeline-text.ts";
import { waitNotes } from "./wait-notes.ts";

export async function run(invocation: Invocation<GroupFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const { group, offsets, deadLetters } = await withCluster(invocation, async (varve) => {
    const { groups } = varve.admin;
    const [group, offsets] = await Promise.all([
      groups.describe(args[0]!, { signal }),
      groups.offsets(args[0]!, { signal }),
    ]);
    return { group, offsets, deadLetters: await lettersOf(varve, group, signal) };
  });
  const { groupId, state, groupEpoch, assignor, classicProtocolType, members, pipeline, waits } = group;
  if (flags.format === "json") {
    const summary = { groupId, state, groupEpoch, assignor, classicProtocolType };
    output.json({ ...summary, members, offsets, pipeline, deadLetters, waits });
    return 0;
  }
  const protocol = classicProtocolType === undefined ? "" : `, classic ${classicProtocolType} protocol`;
  output.print(
    printable(
      `${groupId}  ${state}, ${counted(members.length, "member")}, epoch ${groupEpoch}, ${assignor || "no"} assignor${protocol}`,
    ),
  );
  for (const note of waitNotes(waits)) output.print(printable(`! ${note}`));
  if (deadLetters !== undefined) {
    const advice = deadLetters.count === 0 ? "" : `: ${lettersAdvice(groupId, deadLetters)}`;
    output.print(printable(`${lettersText(deadLetters)}${advice}`));
  }
  if (pipeline !== undefined) output.print(`\n${pipelineText(groupId, pipeline)}`);
  if (members.length > 0) {
    const rows = members.map(({ memberId, memberEpoch, settings, assigned, revoking }) => {
      const { clientId, instanceId = "-", topicNames, topicPattern } = settings;
      const subscription = [...topicNames, ...(topicPattern === undefined ? [] : [`/${topicPattern}/`])].join(",");
      return [
        memberId,
        clientId || "-",
        instanceId,
        memberEpoch,
        subscription,
        assignmentText(assigned),
        assignmentText(revoking),
      ];
    });
    output.print(`\n${table(["MEMBER", "CLIENT", "INSTANCE", "EPOCH", "SUBSCRIPTION", "ASSIGNED", "REVOKING"], rows)}`);
  }
  if (offsets.length > 0) {
    const rows = offsets.map(({ topic, partition, offset, commitTimeMs }) => [
      topic,
      partition,
      offset,
      new Date(commitTimeMs).toISOString(),
    ]);
    output.print(`\n${table(["TOPIC", "PARTITION", "COMMITTED", "AT"], rows)}`);
  }
  return 0;
}
