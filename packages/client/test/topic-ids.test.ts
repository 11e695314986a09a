// Choosing the current topic id when brokers disagree.

import type { TopicId } from "@varve/model";
import { describe, expect, test } from "vitest";
import { topicsMax } from "../src/connection/metadata/recent-entries.ts";
import { type Claim, retiredMsMax } from "../src/connection/metadata/topic-id-vote.ts";
import { type Origin, TopicIds } from "../src/connection/metadata/topic-ids.ts";

const [first, second] = ["AAAAAAAAAAAAAAAAAAAAAQ", "AAAAAAAAAAAAAAAAAAAAAg"] as [TopicId, TopicId];
const brokers = ["b1", "b2", "b3"];

/** A client's view of one topic. Its responses arrive a second apart. */
class View {
  readonly ids = new TopicIds();
  cached: Claim = "missing";
  nowMs = 0;
  advertised = brokers;

  from(address: string, version?: { index: number; brokerId?: number; quorumId?: string }): Origin {
    this.nowMs += 1_000;
    return {
      address,
      advertised: this.advertised,
      atMs: this.nowMs,
      sentAtMs: this.nowMs - 1,
      version: version && { quorumId: "quorum", brokerId: Number(address.slice(1)), ...version },
    };
  }

  hears(claim: Claim, origin: Origin): Claim {
    const cachedId = this.cached === "missing" ? undefined : this.cached;
    if (this.ids.judge("orders", cachedId, claim, origin) === "current") this.cached = claim;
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
    expect(view.ids.judge("orders", undefined, second, view.from("b2", { index: 25 }))).toBe("stale");
  });

  test("a topic that this client created is not replaced by the one before it", () => {
    const view = new View();
    view.ids.created("orders", second, view.from("b1", { index: 20 }));
    expect(view.hears(first, view.from("b2", { index: 10 }))).toBe("missing");
  });

  test("the client follows a cluster that was restored from older disks", () => {
    const view = knowingSecond();
    expect(view.hears(first, view.from("b2", { index: 10 }))).toBe(second);
    expect(view.hears(first, view.from("b1", { index: 10 }))).toBe(first);
    expect(view.hears("missing", view.from("b2", { index: 11 }))).toBe("missing");
  });

  test("a rebuilt quorum's lower index goes to the vote, and then counts", () => {
    const view = knowingSecond();
    expect(view.hears(first, view.from("b2", { index: 3, quorumId: "rebuilt" }))).toBe(second);
    expect(view.hears(first, view.from("b3", { index: 3, quorumId: "rebuilt" }))).toBe(first);
    expect(view.hears("missing", view.from("b2", { index: 4, quorumId: "rebuilt" }))).toBe("missing");
  });

  test("an id that older brokers voted in is not undone by a stale newer broker", () => {
    const view = new View();
    view.hears(first, view.from("b1", { index: 10 }));
    view.hears(second, view.from("b2"));
    expect(view.hears(second, view.from("b3"))).toBe(second);
    expect(view.hears(first, view.from("b1", { index: 10 }))).toBe(second);
  });
});

describe("without metadata versions", () => {
  function after(...claims: readonly Claim[]): Claim {
    const view = new View();
    for (const claim of claims) view.hears(claim, view.from("b1"));
    return view.cached;
  }

  test("a missing topic or changed id is accepted only after a second response agrees", () => {
    expect(after(first, "missing")).toBe(first);
    expect(after(first, "missing", first, "missing")).toBe(first);
    expect(after(first, "missing", "missing")).toBe("missing");
    expect(after(first, second)).toBe(first);
    expect(after(first, second, "missing")).toBe(first);
    expect(after(first, second, second)).toBe(second);
  });

  test.each([
    ["one broker repeats it", ["b2", "b2", "b2"], brokers, first],
    ["a second broker agrees", ["b2", "b2", "b3"], brokers, second],
    ["the broker that knew the old id agrees", ["b2", "b1"], brokers, second],
    ["one broker also responds at an alias", ["alias", "b2", "alias", "b2"], brokers, first],
    ["two brokers agree after an alias", ["alias", "b2", "b3"], brokers, second],
    ["the cluster has one broker", ["b2", "b2"], ["b2"], second],
    ["one broker repeats it for 15 s", Array(16).fill("b2"), brokers, second],
  ])("another topic id, when %s", (_, addresses, advertised, topicId) => {
    const view = new View();
    view.hears(first, view.from("b1"));
    view.advertised = advertised;
    for (const address of addresses) view.hears(second, view.from(address));
    expect(view.cached).toBe(topicId);
  });

  test("a replaced id stays retired until the broker that replaced it reports it again", () => {
    const view = new View();
    view.hears(first, view.from("b1"));
    view.ids.judge("orders", undefined, second, view.from("b2"));
    expect(view.ids.judge("orders", undefined, first, view.from("b3"))).toBe("stale");
    expect(view.ids.judge("orders", undefined, first, view.from("b2"))).toBe("current");
    expect(view.ids.judge("orders", undefined, second, view.from("b3"))).toBe("stale");
  });

  test("up to 10,000 ids stay retired for ten minutes", () => {
    const view = new View();
    const origin = view.from("b1");
    const judgeAfter = (waitMs: number) =>
      view.ids.judge("orders", undefined, first, { ...origin, address: "b2", atMs: origin.atMs + waitMs });
    view.ids.deleted("orders", first, origin);
    expect(judgeAfter(retiredMsMax - 1)).toBe("stale");
    expect(judgeAfter(retiredMsMax)).toBe("current");
    view.ids.deleted("orders", first, origin);
    for (let at = 1; at < topicsMax; at += 1) view.ids.deleted(`topic ${at}`, `id ${at}` as TopicId, origin);
    expect(judgeAfter(0)).toBe("stale");
    view.ids.deleted("orders", second, origin);
    expect(judgeAfter(0)).toBe("current");
  });
});
