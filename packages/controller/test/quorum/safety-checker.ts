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
  /** The highest term that each life has spoken in, by node. */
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

  /** A life was given an entry: the first one says what stands there, for good. */
  delivered(life: string, index: number, entry: string): void {
    if (index === this.committed.length + 1) this.committed.push(entry);
    const known = this.committed[index - 1];
    if (known !== entry) this.broken(`${life} was given "${entry}" at ${index}, where "${known}" is committed`);
  }

  /** A life was told that it leads; the first entry of a term says so too, for the only voter may die before it has written its term. */
  leads(life: string, term: number): void {
    const known = this.leaders.get(term) ?? life;
    if (known !== life && (this.hasOthers || this.committed.some((entry) => entry.startsWith(`${term} `)))) {
      this.broken(`${known} and ${life} lead term ${term}`);
    }
    this.leaders.set(term, life);
  }

  /** A message has left: its term is not below one that an earlier life of this node has spoken in, and it votes once in a term. */
  said(node: NodeId, life: string, bytes: Uint8Array): void {
    this.saidCount += 1;
    const message = decodeMessage(withoutChecksum(bytes, compression)!);
    const { kind, term } = message;
    // These bear the term that somebody would campaign in.
    if (kind === "pre-vote-request" || (kind === "pre-vote-response" && message.granted)) return;
    // Who knows nothing of itself asks, and says so.
    if (kind === "state-request" || (kind === "state-response" && term === 0)) return;
    const terms = this.terms.get(node) ?? new Map<string, number>();
    this.terms.set(node, terms);
    for (const [other, highest] of terms) {
      if (other !== life && term < highest) this.broken(`${life} says ${kind} in term ${term}, ${other} was in term ${highest}`);
    }
    terms.set(life, Math.max(term, terms.get(life) ?? 0));
    if (kind === "vote-request") this.voted(node, life, term, node);
    if (kind === "vote-response" && message.granted) this.voted(node, life, term, message.to);
  }

  private voted(node: NodeId, life: string, term: number, candidate: NodeId): void {
    const key = `${node} ${term}`;
    const known = this.votes.get(key) ?? candidate;
    if (known !== candidate) this.broken(`${life} votes for ${candidate} in term ${term}, and ${known} had that vote`);
    this.votes.set(key, candidate);
  }
}
