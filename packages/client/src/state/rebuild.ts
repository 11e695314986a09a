// `rebuildState`: discards a pipeline's state, and moves its group back so that it replays its input.

import { ClusterError, errorOf, hasCode, type LogPlaceInput } from "@varve/model";
import { checkBooleans, invalidConfig } from "../base/errors/state-errors.ts";
import type { CallOptions } from "../base/options/call-options.ts";
import type { Varve } from "../facade/varve.ts";
import { ignoreMissingGroup } from "../log/group-admin/queries.ts";
import type { SeekPlan } from "../log/group-admin/seek-plan.ts";
import { checkStateOptions } from "./operators/options.ts";
import { formatNote } from "./tasks/offset-note.ts";
import { headerKey } from "./tasks/partition-state.ts";
import { changelogOf, repartitionOf } from "./tasks/topics.ts";

/**
 * How many records at the end of a changelog partition are searched for the pipeline's metadata, which
 * reveals its input topics. Every transaction writes that metadata last, so it is near the end unless
 * a large transaction was interrupted.
 */
const tailRecords = 100;

export interface RebuildOptions extends CallOptions {
  /** Where the replay starts, such as "-2h" or an ISO time. A join's table is always read in full. Default: the inputs' first records, which must not be deleted. */
  readonly from?: LogPlaceInput | undefined;
  /** Makes every check and returns the plan, but changes nothing. */
  readonly dryRun?: boolean | undefined;
}

/**
 * Deletes the state of a stopped pipeline. Its next start builds the state again from `from`, and
 * sends its output again. If the call fails halfway, the pipeline refuses to run until it is repeated.
 * @returns the seek of the pipeline's group, or undefined if that has no offsets.
 * @throws {ClusterError} NON_EMPTY_GROUP while an instance runs; GROUP_ID_NOT_FOUND; INVALID_CONFIG.
 */
export async function rebuildState(
  varve: Varve,
  id: string,
  options: RebuildOptions = {},
): Promise<SeekPlan | undefined> {
  checkStateOptions("rebuildState", options, ["from", "dryRun", "signal"]);
  if (typeof varve?.admin !== "object" || typeof id !== "string")
    throw invalidConfig('rebuildState takes the client and the id of a pipeline, as in rebuildState(varve, "revenue")');
  const { from = "earliest", dryRun, signal } = options;
  checkBooleans({ dryRun });
  const { admin } = varve;
  const group = await admin.groups.describe(id, { signal }).catch(ignoreMissingGroup);
  if (group !== undefined && group.members.length > 0)
    throw new ClusterError("NON_EMPTY_GROUP", `pipeline ${id} is running; stop every instance first`);
  const offsets = (await admin.groups.offsets(id, { signal })).filter(({ topic }) => topic !== repartitionOf(id));
  if (offsets.length === 0) {
    await admin.describeTopic(changelogOf(id), { signal }).catch((error: unknown) => {
      if (!hasCode(error, "UNKNOWN_TOPIC_OR_PARTITION")) throw error;
      throw new ClusterError("GROUP_ID_NOT_FOUND", `no pipeline ${id} has state or offsets`);
    });
    if (from !== "earliest")
      throw invalidConfig(`group ${id} has no offsets to move; pass "earliest" here, and from to the pipeline`);
  }
  const topics = [...new Set(offsets.map(({ topic }) => topic))];
  const inputs = topics.length > 0 || options.from !== undefined ? topics : await inputsOfState(varve, id, signal);
  for (const topic of options.from === undefined ? inputs : []) {
    if ((await admin.listOffsets(topic, "earliest", { signal })).every(({ offset }) => offset === 0)) continue;
    const problem = `old records of ${topic} are deleted, so the state of ${id} would lose what they have added`;
    throw invalidConfig(`${problem}; to accept that, pass { from: "earliest" }, or --from start`);
  }
  // Planned first, so that a wrong position deletes nothing.
  const seek = { topics, skipUnread: true, isRebuild: true, signal };
  const plan =
    topics.length === 0 ? undefined : await withStartTime(varve, await admin.groups.planSeek(id, from, seek), signal);
  if (dryRun) return plan;
  for (const outcome of await admin.deleteTopics([changelogOf(id), repartitionOf(id)], { warn: false, signal })) {
    if (outcome.kind !== "ok" && outcome.failure.code !== "UNKNOWN_TOPIC_OR_PARTITION") throw errorOf(outcome.failure);
  }
  if (plan === undefined) return undefined;
  const metadata = formatNote({ fromMs: plan.timeMs || undefined });
  const partitions = plan.partitions.map((one) => ({ ...one, metadata }));
  await admin.groups.applySeek({ ...plan, partitions }, { signal });
  return plan;
}

/**
 * Sets the plan's time to one from which the rebuild gets every record, since an earlier window would be partial.
 * That is just after the last record that it leaves out. If that one is deleted, the next one's time stands in.
 */
async function withStartTime(varve: Varve, plan: SeekPlan, signal: AbortSignal | undefined): Promise<SeekPlan> {
  const cuts = plan.partitions.filter(
    ({ offset, start }) => offset > 0 && (plan.timeMs === undefined || offset === start),
  );
  if (cuts.length === 0) return plan;
  let { timeMs } = plan;
  for (const { topic, partition, start, offset, recordsEnd = offset } of cuts) {
    const from = { offset: Math.max(start, Math.min(offset, recordsEnd) - 1) };
    const options = { until: "end", isolation: "read-uncommitted", onOutOfRange: "earliest", signal } as const;
    for await (const { timestamp } of varve.consume([{ topic, partition, from }], options)) {
      timeMs = Math.max(timeMs ?? 0, timestamp + 1);
      break;
    }
  }
  const nowMs = varve.raw.ports.clock.wallMs();
  return { ...plan, timeMs: Math.min(timeMs ?? nowMs, nowMs) };
}

/**
 * Finds a pipeline's input topics from the metadata in its changelog, for when its consumer group has
 * no offsets that would name them.
 */
async function inputsOfState(varve: Varve, id: string, signal: AbortSignal | undefined): Promise<string[]> {
  const topic = changelogOf(id);
  const starts = await varve.admin.listOffsets(topic, "earliest", { signal });
  const tails = (await varve.admin.listOffsets(topic, "latest", { signal })).map(({ partition, offset }, at) => ({
    topic,
    partition,
    from: { offset: Math.max(starts[at]!.offset!, offset! - tailRecords) },
  }));
  const headers = new Map<number, string>();
  for await (const record of varve.consume(tails, { until: "end", isolation: "read-uncommitted", signal }))
    if (record.keyText() === headerKey) headers.set(record.partition, record.text());
  const text = [...headers.values()].join();
  const all = await varve.admin.listTopics({ signal });
  return all
    .filter(({ name, topicId }) => text.includes(topicId) && name !== repartitionOf(id))
    .map(({ name }) => name);
}
