// Keeps calls between nodes small whatever a queue group's size: a long membership (view) is sent as its digest,
// and a node that lacks its text fetches that from another.

import { type Gateway, serveJson } from "@varve/gateway";
import { failureOf, type NodeId } from "@varve/model";
import type { Allowance } from "@varve/runtime";
import { arbiterCallBytes, inlineViewBytesMax, longViewsBytesMax, offerCallMs } from "../limits.ts";
import { callNode } from "./calls.ts";
import type { View } from "./view.ts";

/**
 * A queue group's membership (`View`) as it is sent between nodes: a short one as its text, and a long one as a
 * space and a digest. No membership text starts with a space.
 */
export type ViewName = string;

/** The placeholder for a queue group membership that the deciding node no longer remembers. */
export const forgottenView: ViewName = " ";

interface PartRequest {
  readonly key: string;
  readonly from: number;
}

const partService = "nats.view";

export class ViewNames {
  readonly #gateway: Gateway;
  /**
   * The texts of long queue group memberships, by digest and group name, so that a colliding digest cannot affect
   * another group. The least recently used is first.
   */
  readonly #long = new Map<string, View>();
  readonly #serving: Disposable;
  readonly #bytes: Allowance;

  constructor(gateway: Gateway) {
    this.#gateway = gateway;
    this.#bytes = gateway.memory.allowance(longViewsBytesMax);
    this.#serving = serveJson(
      gateway.links,
      partService,
      ({ key, from }: PartRequest) => this.#long.get(key)?.slice(from, from + arbiterCallBytes) ?? null,
    );
  }

  nameOf(queue: string, view: View): ViewName {
    if (view.length <= inlineViewBytesMax) return view;
    const name = ` ${digestOf(view)}`;
    this.#keep(`${name} ${queue}`, view);
    return name;
  }

  /**
   * Returns the text of a queue group's membership, given the text or digest that was sent between nodes.
   * Undefined if no live node has it. Never rejects.
   */
  async viewOf(queue: string, name: ViewName): Promise<View | undefined> {
    if (!name.startsWith(" ")) return name;
    if (name === forgottenView) return undefined;
    const { links, nodeId } = this.#gateway;
    const key = `${name} ${queue}`;
    let view = this.#long.get(key);
    for (const other of links.liveNodes()) if (other !== nodeId) view ??= await this.#fetch(other, key);
    if (view !== undefined) this.#keep(key, view);
    return view;
  }

  close(): void {
    this.#serving[Symbol.dispose]();
  }

  async #fetch(nodeId: NodeId, key: string): Promise<View | undefined> {
    try {
      for (let view = ""; ;) {
        const request: PartRequest = { key, from: view.length };
        const part = await callNode<string | null>(this.#gateway, nodeId, partService, request, offerCallMs);
        if (typeof part !== "string") return undefined;
        view += part;
        if (part.length < arbiterCallBytes) return view;
      }
    } catch (error) {
      const cause = failureOf(error).message;
      this.#gateway.ports.logger.warn("fetching the members of a NATS queue group failed", { nodeId, cause });
      return undefined;
    }
  }

  #keep(key: string, view: View): void {
    if (!this.#long.delete(key)) this.#bytes.held += view.length;
    this.#long.set(key, view);
    for (const [oldest, { length }] of this.#long) {
      if (this.#bytes.held <= this.#bytes.max || oldest === key) return;
      this.#long.delete(oldest);
      this.#bytes.held -= length;
    }
  }
}

/**
 * Computes the digest of a queue group's membership text: its length, FNV-1a, and a second 32-bit hash with
 * another multiplier.
 */
function digestOf(view: View): string {
  let one = 0x811c9dc5;
  let other = 0;
  for (let at = 0; at < view.length; at += 1) {
    const code = view.charCodeAt(at);
    one = Math.imul(one ^ code, 0x01000193);
    other = Math.imul(other ^ (other >>> 15) ^ code, 0x5bd1e995);
  }
  return `${view.length}.${one >>> 0}.${other >>> 0}`;
}
