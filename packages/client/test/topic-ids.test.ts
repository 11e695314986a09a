// Choosing the current topic id when brokers disagree.

import type { TopicId } from "@varve/model";
import { describe, expect, test } from "vitest";
import { type Claim, type Origin, TopicIds } from "../src/connection/metadata/topic-ids.ts";

const [first, second] = ["AAAAAAAAAAAAAAAAAAAAAQ", "AAAAAAAAAAAAAAAAAAAAAg"] as [TopicId, TopicId];

/** A client's view of one topic. Its responses arrive a second apart. */
class View {
  readonly ids = new TopicIds();
  cached: Claim = "missing";
  nowMs = 0;

  from(address: string, version: { index: number; brokerId?: number; quorumId?: string }): Origin {
    this.nowMs += 1_000;
    return {
      atMs: this.nowMs,
      sentAtMs: this.nowMs - 1,
      version: { quorumId: "quorum", brokerId: Number(address.slice(1)), ...version },
    };
  }

  hears(claim: Claim, origin: Origin): Claim {
    if (this.ids.accepts("orders", claim, origin)) this.cached = claim;
    return this.cached;
  }
}

describe("with metadata versions", () => {
  /** This client has never seen the first id, so it cannot have retired it. */
  function knowingSecond(address = "b1"): View {
    const view = new View();
    view.hears(second, view.from(address, { index: 20, brokerId: 1 }));
    return view;
  }

  test.each<Claim>([first, "missing"])("two stale brokers that agree on %s change nothing", (claim) => {
    const view = knowingSecond();
    view.hears(claim, view.from("b2", { index: 10 }));
    expect(view.hears(claim, view.from("b3", { index: 11 }))).toBe(second);
  });

  test("a stale broker that persists for an hour changes nothing", () => {
    const view = knowingSecond();
    for (let lookups = 0; lookups < 3_600; lookups += 1) view.hears(first, view.from("b2", { index: 10 }));
    expect(view.cached).toBe(second);
  });

  test("a stale broker behind the load balancer of a current one changes nothing", () => {
    const view = knowingSecond("balancer");
    view.hears(first, view.from("balancer", { index: 10, brokerId: 2 }));
    expect(view.hears(first, view.from("balancer", { index: 10, brokerId: 2 }))).toBe(second);
  });

  test.each<Claim>([first, "missing"])("one newer response with %s is believed", (claim) => {
    const view = knowingSecond();
    expect(view.hears(claim, view.from("b2", { index: 21 }))).toBe(claim);
    expect(view.hears(second, view.from("b3", { index: 20 }))).toBe(claim);
  });

  test("an older response that agrees does not lower the index", () => {
    const view = knowingSecond();
    view.hears(second, view.from("b2", { index: 15 }));
    expect(view.hears("missing", view.from("b3", { index: 16 }))).toBe(second);
  });

  test("a lookup that was sent before this client's deletion does not undo it", () => {
    const view = new View();
    const before = view.from("b1", { index: 10 });
    view.ids.deleted("orders", first, view.from("b1", { index: 11 }));
    expect(view.hears(first, { ...before, atMs: view.nowMs + 1 })).toBe("missing");
  });

  test("a topic that this client found deleted by its id stays deleted", () => {
    const view = knowingSecond();
    view.ids.deleted(undefined, second, view.from("b1", { index: 30 }));
    expect(view.ids.accepts("orders", second, view.from("b2", { index: 25 }))).toBe(false);
  });

  test("a topic that this client created is not replaced by the one before it", () => {
    const view = new View();
    view.ids.accepts("orders", second, view.from("b1", { index: 20 }));
    expect(view.hears(first, view.from("b2", { index: 10 }))).toBe("missing");
  });

  test("the client follows a cluster that was restored from older disks", () => {
    const view = knowingSecond();
    expect(view.hears(first, view.from("b2", { index: 10 }))).toBe(second);
    expect(view.hears(first, view.from("b1", { index: 10 }))).toBe(first);
    expect(view.hears("missing", view.from("b2", { index: 11 }))).toBe("missing");
  });

  test("a rebuilt quorum's lower index counts at once", () => {
    const view = knowingSecond();
    expect(view.hears(first, view.from("b3", { index: 3, quorumId: "rebuilt" }))).toBe(first);
    expect(view.hears("missing", view.from("b2", { index: 4, quorumId: "rebuilt" }))).toBe("missing");
  });
});
