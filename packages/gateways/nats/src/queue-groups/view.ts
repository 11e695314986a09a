// A queue group's members on all nodes, and the choice of a node for a record. Nodes with the same
// view make the same choice.

import { type BusMessage, type Gateway, type InterestTable, SubjectTrie } from "@varve/gateway";
import type { NodeId, Subject } from "@varve/model";
import { filterOf, groupSubject, separator, subjectOfMemberKey } from "../subjects.ts";

/**
 * A queue group's membership as text: a line for each subject and node, with the number of members. Equal views
 * have equal text.
 */
export type View = string;

interface Share {
  readonly nodeId: NodeId;
  readonly count: number;
}

/** 2^32 divided by the golden ratio. Its multiples spread evenly, also if a group sees only every nth offset. */
const spread = 0x9e3779b9;

/**
 * Builds the text of a queue group's membership as this node knows it. It leaves out a fenced node at once,
 * although the table of all nodes' subscriptions forgets that node only at its next heartbeat.
 */
export function viewOf(gateway: Gateway, interest: InterestTable, queue: string): View {
  const live = new Set([gateway.nodeId, ...gateway.links.liveNodes()]);
  const lines: string[] = [];
  for (const { key, nodes } of interest.match(groupSubject(queue))) {
    const subject = subjectOfMemberKey(key);
    if (subject === undefined) continue;
    for (const [nodeId, count] of nodes) if (live.has(nodeId)) lines.push(`${subject} ${nodeId} ${count}`);
  }
  return lines.sort().join("\n");
}

export class NodeChooser {
  readonly view: View;
  readonly nodeIds: ReadonlySet<NodeId>;
  readonly #shares = new SubjectTrie<Share>(separator);
  #lastSubject: Subject | undefined;
  #lastShares: readonly Share[] = [];

  constructor(view: View) {
    const nodeIds = new Set<NodeId>();
    for (const line of view === "" ? [] : view.split("\n")) {
      const [subject, nodeId, count] = line.split(" ");
      const share = { nodeId: Number(nodeId) as NodeId, count: Number(count) };
      nodeIds.add(share.nodeId);
      this.#shares.add(filterOf(subject!)!, share);
    }
    this.view = view;
    this.nodeIds = nodeIds;
  }

  /**
   * Chooses the node that gets a message, so that each member whose subject matches is equally likely. Undefined
   * if there is none.
   */
  choose({ subject, record }: Pick<BusMessage, "subject"> & { record: { offset: number } }): NodeId | undefined {
    if (subject !== this.#lastSubject) this.#lastShares = this.#shares.match(subject);
    this.#lastSubject = subject;
    let total = 0;
    for (const { count } of this.#lastShares) total += count;
    let slot = ((Math.imul(record.offset, spread) >>> 0) / 2 ** 32) * total;
    for (const { nodeId, count } of this.#lastShares) {
      if (slot < count) return nodeId;
      slot -= count;
    }
    return undefined;
  }
}
