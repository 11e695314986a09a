// Records commits, leaders and votes across all incarnations, and keeps the first safety violation.

import type { NodeId } from "@varve/model";
import { decodeMessage } from "@varve/raft";
import { withoutChecksum } from "../../src/quorum/checked-connection.ts";
import { compression } from "../platform.ts";

export class Promises {
  /** Term and text of each committed entry, from index 1 on. */
  readonly committed: string[] = [];
  /** Messages that have left. */
  saidCount = 0;
  /** The first that does not hold. */
  violation: string | undefined;
  private readonly hasOthers: boolean;
  private readonly leaders = new Map<number, string>();
  private readonly votes = new Map<string, NodeId>();
  /** The highest term in which each incarnation has sent a message, by node. */
  private readonly terms = new Map<NodeId, Map<string, number>>();

  /** @param hasOthers whether there is more than one member. */
  constructor(hasOthers: boolean) {
    this.hasOthers = hasOthers;
  }

  /** @throws always. */
  broken(what: string): never {
    this.violation ??= what;
    throw new Error(what);
  }

  /** An entry was delivered. It must equal the first one delivered at its index. */
  delivered(instance: string, index: number, entry: string): void {
    if (index === this.committed.length + 1) this.committed.push(entry);
    const known = this.committed[index - 1];
    if (known !== entry) this.broken(`${instance} was given "${entry}" at ${index}, where "${known}" is committed`);
  }

  /**
   * A node became leader. A term's first entry shows this too, since a sole voter may die before
   * persisting its term.
   */
  leads(instance: string, term: number): void {
    const known = this.leaders.get(term) ?? instance;
    if (known !== instance && (this.hasOthers || this.committed.some((entry) => entry.startsWith(`${term} `)))) {
      this.broken(`${known} and ${instance} lead term ${term}`);
    }
    this.leaders.set(term, instance);
  }

  /** Checks a sent message: terms never fall across incarnations, and a node votes once per term. */
  said(node: NodeId, instance: string, bytes: Uint8Array): void {
    this.saidCount += 1;
    const message = decodeMessage(withoutChecksum(bytes, compression)!);
    const { kind, term } = message;
    // Pre-votes carry a prospective term.
    if (kind === "pre-vote-request" || (kind === "pre-vote-response" && message.granted)) return;
    // A node without state declares that in its request.
    if (kind === "state-request" || (kind === "state-response" && term === 0)) return;
    const terms = this.terms.get(node) ?? new Map<string, number>();
    this.terms.set(node, terms);
    for (const [other, highest] of terms) {
      if (other !== instance && term < highest)
        this.broken(`${instance} says ${kind} in term ${term}, ${other} was in term ${highest}`);
    }
    terms.set(instance, Math.max(term, terms.get(instance) ?? 0));
    if (kind === "vote-request") this.voted(node, instance, term, node);
    if (kind === "vote-response" && message.granted) this.voted(node, instance, term, message.to);
  }

  private voted(node: NodeId, instance: string, term: number, candidate: NodeId): void {
    const key = `${node} ${term}`;
    const known = this.votes.get(key) ?? candidate;
    if (known !== candidate)
      this.broken(`${instance} votes for ${candidate} in term ${term}, and ${known} had that vote`);
    this.votes.set(key, candidate);
  }
}
