// I1: at most one leader per term. I9: brokers apply only committed metadata, and images at the
// same index are equal. That also covers I11 when an image comes from a snapshot.

import { type MetadataImage, SortedMap } from "@varve/metadata";
import { hashText, type NodeId } from "@varve/model";
import type { MetadataView, ServerView } from "@varve/server";
import { failInvariant } from "./table.ts";

/** The image that was seen first at an index. */
interface First {
  readonly image: MetadataImage;
  readonly hash: number;
  readonly nodeId: NodeId;
}

export class MetadataInvariants {
  readonly #leaders = new Map<number, NodeId>();
  readonly #firsts = new Map<number, First>();
  /** The last view of each controller and broker, to skip unchanged ones. */
  readonly #controllers = new Map<NodeId, MetadataView>();
  readonly #brokers = new Map<NodeId, MetadataView>();
  /** Cached per topic and broker, since successive images share most of them. */
  readonly #hashes = new WeakMap<object, number>();

  /** @param committed the highest index committed by any controller; Infinity if unknown. */
  observe({ nodeId, controller, broker }: ServerView, committed: number): void {
    if (controller !== undefined) {
      if (controller.isActive) this.#checkLeader(nodeId, controller.term);
      this.#compare(this.#controllers, nodeId, controller);
    }
    if (broker === undefined) return;
    if (broker.metadata.index > committed)
      failInvariant("I9", `broker ${nodeId} has applied ${broker.metadata.index}, and ${committed} is committed`);
    this.#compare(this.#brokers, nodeId, broker.metadata);
  }

  #checkLeader(nodeId: NodeId, term: number): void {
    const leader = this.#leaders.get(term) ?? nodeId;
    if (leader !== nodeId) failInvariant("I1", `nodes ${leader} and ${nodeId} lead in term ${term}`);
    this.#leaders.set(term, nodeId);
  }

  #compare(seen: Map<NodeId, MetadataView>, nodeId: NodeId, { image, index }: MetadataView): void {
    const last = seen.get(nodeId);
    if (last?.index === index && last.image === image) return;
    seen.set(nodeId, { image, index });
    const first = this.#firsts.get(index);
    if (first?.image === image) return;
    const hash = this.#hashOf(image);
    if (first === undefined) this.#firsts.set(index, { image, hash, nodeId });
    else if (first.hash !== hash) {
      failInvariant(
        "I9",
        `at index ${index} nodes ${first.nodeId} and ${nodeId} differ: ${differenceOf(first.image, image)}`,
      );
    }
  }

  #hashOf(image: MetadataImage): number {
    let hash = 0;
    const mix = (text: number) => {
      hash = Math.imul(hash ^ text, 0x01000193) ^ (hash >>> 15);
    };
    for (const value of Object.values(image) as unknown[]) {
      if (!(value instanceof SortedMap)) mix(hashText(String(value)));
      else {
        for (const [key, held] of value) {
          mix(hashText(String(key)));
          mix(typeof held === "object" && held !== null ? this.#hashOfPart(held) : hashText(String(held)));
        }
      }
    }
    return hash;
  }

  #hashOfPart(part: object): number {
    let hash = this.#hashes.get(part);
    if (hash === undefined) {
      hash = hashText(textOf(part));
      this.#hashes.set(part, hash);
    }
    return hash;
  }
}

/** Canonical JSON. Keys are sorted because decided and decoded records order them differently. */
function textOf(value: unknown): string {
  const inOrder = (_: string, held: unknown) => {
    if (held instanceof SortedMap) return [...held];
    if (typeof held !== "object" || held === null || Array.isArray(held)) return held;
    return Object.fromEntries(Object.entries(held).sort(([one], [other]) => (one < other ? -1 : 1)));
  };
  return JSON.stringify(value, inOrder) ?? "undefined";
}

function differenceOf(one: MetadataImage, other: MetadataImage): string {
  for (const name of Object.keys(one) as (keyof MetadataImage)[]) {
    const [before, after] = [one[name], other[name]];
    if (!(before instanceof SortedMap) || !(after instanceof SortedMap)) {
      if (before !== after) return `${name} is ${String(before)} and ${String(after)}`;
      continue;
    }
    const [some, others] = [[...before].map(textOf), [...after].map(textOf)];
    const missing = some.find((text) => !others.includes(text));
    const extra = others.find((text) => !some.includes(text));
    if (missing !== undefined || extra !== undefined)
      return `${name} has ${missing ?? "nothing"} and ${extra ?? "nothing"}`;
  }
  return "only in ordering";
}
