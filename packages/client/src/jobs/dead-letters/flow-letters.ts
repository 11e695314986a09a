// Finds the dead letters that must be redriven before the chosen ones: a flow's parent cannot run without its children.

import { type FlowNode, flowKeyOf, parseFlowNode, queueHeaders } from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { type OffsetSet, offsetsByPartition } from "../../base/records/offset-set.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { textOf } from "../../log/job-records/job-fields.ts";
import { batchesOf, isOutstanding, type LetterPartition } from "./dead-letters.ts";
import { lettersNear } from "./letter-search.ts";

interface FlowLetter {
  readonly partition: number;
  readonly offset: number;
  /**
   * Identifies the flow (tree of parent and child jobs) that this dead letter's job belongs to, by the topic id,
   * partition and offset of its root job.
   */
  readonly flow: string;
  readonly node: FlowNode;
}

/**
 * Finds the further dead letters that must be requeued along with the chosen ones. A parent job waits
 * for its child jobs, so it may be unable to run until its failed descendants are requeued too.
 * @param chosen the offsets of the dead letters that the caller wants requeued, by partition.
 * @returns the offsets of the descendants' dead letters, by partition.
 */
export async function neededLetters(
  context: ClientContext,
  groupId: string,
  parts: readonly LetterPartition[],
  chosen: ReadonlyMap<number, OffsetSet>,
  signal: AbortSignal | undefined,
): Promise<ReadonlyMap<number, OffsetSet>> {
  const parents: FlowLetter[] = [];
  for (const part of parts) {
    const offsets = chosen.get(part.partition);
    if (offsets === undefined) continue;
    const others = { nextAbsent: (offset: number) => offsets.nextPresent(offset) };
    for await (const { records } of batchesOf(context, part, 0, others, signal)) {
      const letters = records.filter((letter) => offsets.has(letter.offset) && isOutstanding(letter, groupId, part));
      for (const letter of letters.map(flowLetterOf))
        if (letter && neededChildren(letter).length > 0) parents.push(letter);
    }
  }
  if (parents.length === 0) return new Map();

  const flows = new Set(parents.map(({ flow }) => flow));
  const relatives = new Map<string, FlowLetter>();
  for await (const record of lettersNear(context, groupId, parts, [...flows], signal)) {
    const letter = flowLetterOf(record);
    if (letter && flows.has(letter.flow)) relatives.set(`${letter.flow} ${letter.node.index}`, letter);
  }
  const childrenOf = (parent: FlowLetter) =>
    neededChildren(parent).flatMap((index) => relatives.get(`${parent.flow} ${index}`) ?? []);
  const needed = new Set(parents.flatMap(childrenOf));
  for (const letter of needed) for (const child of childrenOf(letter)) needed.add(child);
  return offsetsByPartition([...needed]);
}

function neededChildren({ node }: FlowLetter): readonly number[] {
  return node.onChildFailure === "continue" ? [] : node.children;
}

function flowLetterOf(letter: ConsumerRecord): FlowLetter | undefined {
  const node = parseFlowNode(textOf(letter, queueHeaders.flow) ?? "");
  const flow = flowKeyOf(letter.headers);
  return node && flow ? { partition: letter.partition, offset: letter.offset, flow, node } : undefined;
}
