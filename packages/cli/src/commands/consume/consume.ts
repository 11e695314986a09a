// `varve consume`: writes a range of a topic to standard output, alone or as a member of a group.

import { ClusterError, type Varve } from "@varve/client";
import { heldPartitionNotes } from "@varve/client/tooling";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { Progress } from "../../terminal/progress.ts";
import { grouped, printable } from "../../terminal/table.ts";
import { type ConsumeFlags, describeLog, narrowToKey, offsetIn, parseRange, planPasses, type Range } from "./range.ts";
import { TopicPrinter } from "./topic-printer.ts";

export async function run(invocation: Invocation<ConsumeFlags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const { group, partition, quiet } = flags;
  const topic = args[0]!;
  if (group !== undefined && partition.length > 0)
    throw new UsageError(["--partition cannot be combined with --group, which assigns the partitions"]);
  if (group !== undefined && flags.key !== undefined)
    throw new UsageError(["--key cannot be combined with --group, which would commit the other keys' records unread"]);
  if (flags.decode && flags.format === "exact")
    throw new UsageError(["--decode cannot be combined with --format exact, which prints the stored bytes"]);
  const given = parseRange(flags, Date.now());
  const filter =
    flags.where === undefined ? undefined : await (await import("@varve/replay")).compileFilter(flags.where);
  const printer = new TopicPrinter(invocation, topic, filter);
  const { totals } = printer;
  return withCluster({ ...invocation, isStreaming: true, rack: flags.rack }, async (varve) => {
    const { partitions } = await varve.admin.describeTopic(topic, { signal });
    const range = await narrowToKey(varve, topic, given, flags, signal);
    const passes = await planPasses(varve, topic, range, flags, signal);
    if (group !== undefined && range.from !== "earliest" && !quiet) {
      const offsets = await varve.admin.groups.offsets(group, { topics: [topic], signal });
      if (offsets.length > 0)
        say(`varve: the committed offsets of group ${group} override --from; \`varve group seek\` moves them`);
    }
    const progress = new Progress(!quiet && !output.isTerminal, () => totals);
    try {
      for (const pass of passes) await printer.print(varve, pass);
      if (group !== undefined && printer.everAssigned.size < partitions.length)
        await printer.printAbandoned(varve, group, passes.at(-1)!);
    } finally {
      progress.end();
      await output.flush();
      for (const warning of [filter?.warning(), printer.decodeWarning()])
        if (warning !== undefined) say(`varve: ${warning}`);
    }
    // Also with --quiet, since the output is incomplete.
    if (!flags.follow && totals.records !== flags.count && flags.isolation !== "read-uncommitted")
      await sayHeld(invocation, varve, range.partitions ?? partitions.map((item) => item.partition), range);
    if (quiet) return 0;
    if (flags.key !== undefined) {
      const searched = range.partitions === undefined ? topic : `${topic}-${range.partitions.join(",")}`;
      say(`varve: searched ${searched} for this key`);
    } else if (totals.scanned === 0 && flags.until !== undefined && group === undefined) {
      say(
        `varve: no records lie between ${flags.from} and ${flags.until}: ${await describeLog(varve, topic, range.partitions, signal)}`,
      );
    }
    say(`${progress.describe(totals)}${filter === undefined ? "" : `, out of ${grouped(totals.scanned)} read`}`);
    return 0;
  });
}

/** Names the open transactions at which the read ended early. The read has succeeded even if this lookup fails. */
async function sayHeld(
  { args, say, signal }: Invocation<ConsumeFlags>,
  { admin, raw }: Varve,
  indexes: readonly number[],
  { until, timeRange }: Range,
): Promise<void> {
  const partitions = indexes.map((partition) => ({ topic: args[0]!, partition }));
  try {
    const held = await admin.transactions.heldPartitions(partitions, { signal });
    if (held.length === 0) return;
    const options = { partitions: indexes, isolation: "read-uncommitted", signal } as const;
    const spans = timeRange && (await raw.locateTimeRange(args[0]!, timeRange, options));
    const ends =
      spans?.map(({ partition, from, until }) => ({ partition, offset: from < until ? until : 0 })) ??
      (typeof until === "object" && "timestamp" in until ? await admin.listOffsets(args[0]!, until, options) : []);
    const endOf = (partition: number) =>
      offsetIn(until, partition) ?? ends.find((end) => end.partition === partition)?.offset ?? Infinity;
    for (const note of heldPartitionNotes(held.filter(({ partition, stableEnd }) => stableEnd < endOf(partition))))
      say(`varve: later records were left out: ${printable(note)}`);
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
  }
}
