// Finding the active controller, retries, and at-most-once changes.

import { type BrokerHeartbeatResult, type ControllerApi, lostLeadershipMessage } from "@varve/api";
import type { KnownController } from "@varve/broker";
import { emptyImage } from "@varve/metadata";
import { ClusterError, type ErrorCode, type TopicId } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import { Random } from "@varve/sim";
import { describe, expect, test } from "vitest";
import { idempotentTimeoutMs, requestTimeoutMs, searchMsMax } from "../src/controller-link/active-controller.ts";
import { applyTimeoutMs, type ControllerLink, controllerLink } from "../src/controller-link/controller-link.ts";
import { AppliedMetadata } from "../src/metadata/applied-metadata.ts";
import { machine, signal } from "./broker-rig.ts";

const failing = (code: ErrorCode) => () => Promise.reject(new ClusterError(code, "as the test says"));
const never = () => new Promise<never>(() => {});
const alive: BrokerHeartbeatResult = { isFenced: false, leaderCount: 0 };
const heartbeat = { brokerId: 9, brokerEpoch: 1, isDraining: false, problem: undefined };

/** It is not active but for what is played. */
function controller(nodeId: number, played: Partial<ControllerApi> = {}): KnownController {
  const api = new Proxy(played, { get: (known, name) => Reflect.get(known, name) ?? failing("NOT_CONTROLLER") });
  return { nodeId, api: api as ControllerApi };
}

interface LinkRig {
  readonly link: ControllerLink;
  readonly metadata: AppliedMetadata;
  readonly clock: Clock;
}

async function withLink(
  controllers: readonly KnownController[],
  script: (rig: LinkRig) => Promise<void>,
  { seed = 1, localId = undefined as number | undefined, apply = async () => ({ settled: Promise.resolve() }) } = {},
): Promise<void> {
  const outcome = await machine(seed).run(async ({ clock, entropy }) => {
    const metadata = new AppliedMetadata(apply);
    await script({
      link: controllerLink({ clock, entropy, controllers: { all: controllers }, localId, metadata }),
      metadata,
      clock,
    });
  });
  expect(outcome.kind).toBe("finished");
}

describe("an idempotent request", () => {
  test("tries the local controller first, then the others, and remembers the one that responded", async () => {
    const asked: number[] = [];
    const others = [1, 2, 3].map((nodeId) =>
      controller(nodeId, {
        heartbeat: async () => {
          asked.push(nodeId);
          return nodeId === 1 ? alive : failing("NOT_CONTROLLER")();
        },
      }),
    );
    await withLink(
      others,
      async ({ link }) => {
        for (let times = 0; times < 3; times += 1) expect(await link.heartbeat(heartbeat, signal)).toEqual(alive);
        expect(link.likelyId).toBe(1);
      },
      { localId: 2 },
    );
    expect(asked).toEqual([2, 3, 1, 1, 1]);
  });

  test("has an unknown outcome when only its retry is rejected as ineligible", async () => {
    const rejected = {
      kind: "failed",
      failure: { code: "INELIGIBLE_REPLICA", message: "broker 2 is fenced" },
    } as const;
    let attempts = 0;
    const active = controller(1, {
      alterInSync: () => {
        attempts += 1;
        return attempts === 2 ? never() : Promise.resolve([rejected]);
      },
    });
    await withLink([active], async ({ link }) => {
      expect(await link.alterInSync(1, 1, [], signal)).toEqual([rejected]);
      expect(await link.alterInSync(1, 1, [], signal)).toMatchObject([{ failure: { code: "REQUEST_TIMED_OUT" } }]);
    });
    expect(attempts).toBe(3);
  });

  test.each(["NETWORK_EXCEPTION", "BROKER_NOT_AVAILABLE", "REQUEST_TIMED_OUT"] as const)(
    "is retried on the next controller after %s",
    (code) =>
      withLink(
        [controller(1, { heartbeat: failing(code) }), controller(2, { heartbeat: async () => alive })],
        async ({ link }) => {
          expect(await link.heartbeat(heartbeat, signal)).toEqual(alive);
          expect(link.likelyId).toBe(2);
        },
      ),
  );

  test("abandons a stalled remote controller after two seconds", () => {
    let asked = 0;
    const heartbeatOf = () => (++asked === 1 ? never() : Promise.resolve(alive));
    return withLink(
      [controller(1, { heartbeat: heartbeatOf }), controller(2, { heartbeat: heartbeatOf })],
      async ({ link, clock }) => {
        const beganMs = clock.monotonicMs();
        expect(await link.heartbeat(heartbeat, signal)).toEqual(alive);
        const tookMs = clock.monotonicMs() - beganMs;
        expect(tookMs).toBeGreaterThanOrEqual(idempotentTimeoutMs);
        expect(tookMs).toBeLessThan(idempotentTimeoutMs + 10);
      },
    );
  });

  test("fails with NOT_CONTROLLER after ten seconds without an active controller, or earlier on abort", () =>
    withLink([controller(1), controller(2)], async ({ link, clock }) => {
      const beganMs = clock.monotonicMs();
      await expect(link.heartbeat(heartbeat, signal)).rejects.toMatchObject({ code: "NOT_CONTROLLER" });
      const tookMs = clock.monotonicMs() - beganMs;
      expect(tookMs).toBeGreaterThanOrEqual(searchMsMax);
      expect(tookMs).toBeLessThan(searchMsMax + 1_000);
      const caller = new AbortController();
      const asking = link.heartbeat(heartbeat, caller.signal);
      clock.setTimer(100, () => caller.abort(new Error("the caller gave up")));
      await expect(asking).rejects.toThrow("the caller gave up");
    }));

  test("passes on the active controller's error", () =>
    withLink([controller(1, { heartbeat: failing("STALE_BROKER_EPOCH") })], async ({ link }) => {
      await expect(link.heartbeat(heartbeat, signal)).rejects.toMatchObject({ code: "STALE_BROKER_EPOCH" });
      expect(link.likelyId).toBe(1);
    }));
});

describe("a change", () => {
  const remove = (link: ControllerLink) => link.deleteTopics([{ name: "orders" }], signal);

  test("is not sent to a controller that cannot be reached", () => {
    const sent: number[] = [];
    const deleting = (nodeId: number) => async () => {
      sent.push(nodeId);
      return [];
    };
    const dead = controller(1, { committedIndex: failing("NETWORK_EXCEPTION"), deleteTopics: deleting(1) });
    const active = controller(2, { committedIndex: async () => 0, deleteTopics: deleting(2) });
    return withLink([dead, active], async ({ link }) => {
      expect(await remove(link)).toEqual([]);
      expect(sent).toEqual([2]);
    });
  });

  test.each(["NETWORK_EXCEPTION", "REQUEST_TIMED_OUT"] as const)(
    "is not retried after %s, since it may have taken effect",
    (code) => {
      let sent = 0;
      const deleteTopics = () => {
        sent += 1;
        return failing(code)();
      };
      const both = [1, 2].map((nodeId) => controller(nodeId, { committedIndex: async () => 0, deleteTopics }));
      return withLink(both, async ({ link }) => {
        await expect(remove(link)).rejects.toMatchObject({ code });
        expect(sent).toBe(1);
      });
    },
  );

  test("fails with REQUEST_TIMED_OUT after thirty seconds without a response", () =>
    withLink(
      [controller(1, { deleteTopics: never })],
      async ({ link, clock }) => {
        const beganMs = clock.monotonicMs();
        await expect(remove(link)).rejects.toMatchObject({ code: "REQUEST_TIMED_OUT" });
        expect(clock.monotonicMs() - beganMs).toBeGreaterThanOrEqual(requestTimeoutMs);
      },
      { localId: 1 },
    ));

  test("on a remote controller resolves once applied locally", () =>
    withLink(
      [controller(1, { committedIndex: async () => 7, deleteTopics: async () => [] })],
      async ({ link, metadata, clock }) => {
        let hasResponded = false;
        const removing = remove(link).then(() => {
          hasResponded = true;
        });
        metadata.commit({ ...emptyImage }, 6);
        await sleep(clock, 1_000);
        expect(hasResponded).toBe(false);
        metadata.commit({ ...emptyImage }, 7);
        await removing;
      },
    ));

  test("succeeds after twenty seconds even if not applied locally", () =>
    withLink(
      [controller(1, { committedIndex: async () => 7, deleteTopics: async () => [] })],
      async ({ link, clock }) => {
        const beganMs = clock.monotonicMs();
        expect(await remove(link)).toEqual([]);
        expect(clock.monotonicMs() - beganMs).toBeGreaterThanOrEqual(applyTimeoutMs);
      },
    ));

  test("on the local controller needs no extra request", async () => {
    const local = controller(1, { committedIndex: failing("UNKNOWN_SERVER_ERROR"), deleteTopics: async () => [] });
    await withLink([local, controller(2)], async ({ link }) => expect(await remove(link)).toEqual([]), { localId: 1 });
  });
});

describe("under random controller and network faults", () => {
  interface Tally {
    made: number;
    rejected: number;
    unknown: number;
  }

  /** Three controllers, at most one active. Requests and responses are lost, and metadata is delayed. */
  async function history(seed: number): Promise<Tally> {
    const random = new Random(seed, "history");
    const tally: Tally = { made: 0, rejected: 0, unknown: 0 };
    /** By request: the index of each time that it was carried out. */
    const effects = new Map<string, number[]>();
    let active: number | undefined;
    let index = 1;
    await withLink(
      [1, 2, 3].map((nodeId) =>
        controller(nodeId, {
          committedIndex: () => carryOut(nodeId, undefined),
          confirmRemoval: async (_brokerId, [request]) => void (await carryOut(nodeId, request)),
          createPartitions: async (request) => void (await carryOut(nodeId, request)),
        }),
      ),
      async ({ link, metadata, clock }) => {
        carryOut = async (nodeId, request) => {
          const lose = () => {
            if (random.chance(0.1)) throw new ClusterError("NETWORK_EXCEPTION", "the connection ended");
          };
          await sleep(clock, random.exponential(5));
          lose();
          if (active !== nodeId) throw new ClusterError("NOT_CONTROLLER", "another one leads");
          if (request !== undefined) effects.set(request, [...(effects.get(request) ?? []), ++index]);
          const committed = index;
          if (random.chance(0.02)) await never();
          await sleep(clock, random.exponential(5));
          lose();
          return committed;
        };
        let isOver = false;
        const again = (meanMs: number, act: () => void) => {
          act();
          if (!isOver) clock.setTimer(random.exponential(meanMs), () => again(meanMs, act));
        };
        again(300, () => {
          active = random.chance(0.3) ? undefined : random.pick([1, 2, 3]);
        });
        again(20, () => metadata.commit({ ...emptyImage }, index));
        const requests = Array.from({ length: 40 }, async (_, at) => {
          await sleep(clock, random.exponential(2_000));
          const request = `request ${at}`;
          const isChange = at % 2 === 0;
          const asking = isChange
            ? link.createPartitions(request, 2, false, signal)
            : link.confirmRemoval(9, [request as TopicId], signal);
          const outcome = await asking.then(
            () => "made" as const,
            ({ code }: ClusterError) => (code === "NOT_CONTROLLER" ? ("refused" as const) : ("unknown" as const)),
          );
          const times = effects.get(request) ?? [];
          if (outcome === "made") expect(times.length, `seed ${seed}: ${request}`).toBeGreaterThan(0);
          if (!isChange) return;
          tally[outcome] += 1;
          expect(times.length, `seed ${seed}: ${request}`).toBeLessThanOrEqual(outcome === "refused" ? 0 : 1);
          if (outcome === "made")
            expect(metadata.committedIndex, `seed ${seed}: ${request}`).toBeGreaterThanOrEqual(times[0]!);
        });
        await Promise.all(requests);
        isOver = true;
      },
      { seed },
    );
    return tally;
  }
  let carryOut: (nodeId: number, request: string | undefined) => Promise<number>;

  test("a change runs at most once, never if rejected, and is visible locally once acknowledged", async () => {
    const total = { made: 0, unknown: 0 };
    for (let seed = 1; seed <= 30; seed += 1) {
      const { made, unknown } = await history(seed);
      total.made += made;
      total.unknown += unknown;
    }
    expect(total.made).toBeGreaterThan(100);
    expect(total.unknown).toBeGreaterThan(10);
  });
});

describe("a topic's creation whose controller is deposed", () => {
  const withTopic = { ...emptyImage, topicIds: emptyImage.topicIds.set("t", "id" as TopicId) };
  const topic = { name: "t", partitionCount: 1, replicationFactor: 1, config: new Map() };

  /** @param images those of the entries 1, 2, … up to the barrier. Undefined is one that the broker misses. */
  async function create(images: readonly (typeof emptyImage | undefined)[], message = lostLeadershipMessage) {
    let applied: AppliedMetadata;
    let [sends, code] = [0, undefined as string | undefined];
    const active = controller(1, {
      committedIndex: async () => images.length,
      async createTopics() {
        if (++sends > 1) return [];
        for (const [at, image] of images.entries()) if (image !== undefined) applied.commit(image, at + 1);
        throw new ClusterError("REQUEST_TIMED_OUT", `c1:7071: ${message}`);
      },
    });
    await withLink([active], async ({ link, metadata }) => {
      applied = metadata;
      await link.createTopics([topic], false, signal).catch((error) => (code = error.code));
    });
    return { sends, code };
  }

  test("is sent again if no entry up to the barrier has created the topic", async () => {
    expect(await create([emptyImage, emptyImage])).toEqual({ sends: 2, code: undefined });
  });

  test.each([
    ["the topic exists, since another client may have created it", [emptyImage, withTopic], undefined],
    ["the topic was created and deleted", [withTopic, emptyImage], undefined],
    ["the broker has skipped an entry", [undefined, emptyImage], undefined],
    ["the broker does not reach the barrier", [emptyImage, undefined], undefined],
    ["the request may still be in flight", [emptyImage], "no response within 30000 ms"],
  ])("keeps its unknown outcome if %s", async (_, images, message) => {
    expect(await create(images, message)).toEqual({ sends: 1, code: "REQUEST_TIMED_OUT" });
  });
});
