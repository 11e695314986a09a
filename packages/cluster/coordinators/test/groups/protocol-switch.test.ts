// A group that switches between the classic and the consumer protocol while it has members.

import { ByteWriter } from "@varve/model";
import { Random } from "@varve/sim";
import { expect, test } from "vitest";
import { decodeOwned, encodeAssignment, encodeSubscription } from "../../src/groups/consumer-protocol.ts";
import { ClassicClient, codeOf, offering, rebalance, stableGroup } from "./classic-client.ts";
import { withShard } from "./rig.ts";

/** The options of a cooperative member that rejoins while it owns these partitions of "t". */
function owning(partitions) {
  const writer = new ByteWriter();
  writer.int16(1);
  writer.raw(encodeSubscription(["t"]).subarray(2));
  writer.raw(encodeAssignment([{ topicName: "t", partitions }]).subarray(2, -4));
  return offering(["range"], writer.toBytes());
}

const withUserData = (partitions) =>
  Uint8Array.of(...encodeAssignment([{ topicName: "t", partitions }]).subarray(0, -1), 1, 42);

const typeOf = async (rig) => (await rig.shard.reads.listLocalGroups())[0].type;

test(
  "a new member gets a partition only after an eager classic member has rejoined without it",
  withShard(async (rig) => {
    const [a] = await stableGroup(rig, {});
    const modern = await rig.join("modern");
    await rig.failOver();
    expect([await a.heartbeat(), await modern.heartbeat()]).toEqual(["REBALANCE_IN_PROGRESS", []]);
    expect(await a.commit(7, { partition: 1 })).toBe("ok");
    expect(await rebalance(a)).toEqual([[0]]);
    expect([await a.heartbeat(), await modern.heartbeat(), await typeOf(rig)]).toEqual(["ok", ["t-1"], "consumer"]);
  }),
);

test(
  "a classic member may commit a partition that it has handed over, but not in a transaction or an older generation",
  withShard(async (rig) => {
    const [a] = await stableGroup(rig, {});
    const { generation } = a;
    const modern = await rig.join("modern");
    expect([await rebalance(a), await modern.heartbeat()]).toEqual([[[0]], ["t-1"]]);
    expect(await a.commit(7, { partition: 1 })).toBe("ok");
    expect(await a.commit(5, { partition: 1, generation })).toBe("ILLEGAL_GENERATION");
    expect(await rig.offsets()).toEqual([7]);
    const outcomes = await rig.shard.writes.commitNamedOffsets(
      a.request,
      [0, 1].map((partition) => ({ topicName: "t", partition, offset: 9, metadata: "" })),
      { producerId: 1, producerEpoch: 0, verify: async () => 1 },
    );
    expect(outcomes).toMatchObject([{ kind: "ok" }, { failure: { code: "ILLEGAL_GENERATION" } }]);
  }),
);

test(
  "a group of librdkafka's sticky members switches, although their assignments carry data",
  withShard(async (rig) => {
    const a = new ClassicClient(rig, "a", offering(["cooperative-sticky"]));
    await a.join();
    await a.sync({ assignments: [{ memberId: a.memberId, assignment: withUserData([0, 1]) }] });
    const modern = await rig.join("modern");
    expect([await rebalance(a), await modern.heartbeat()]).toEqual([[[0]], ["t-1"]]);
  }),
);

test(
  "a cooperative member keeps a partition until a join leaves it out, whatever a late join says",
  withShard(async (rig) => {
    const [a] = await stableGroup(rig, {});
    const modern = await rig.join("modern");
    await a.join(owning([0, 1]));
    await a.join(owning([]));
    expect([await a.sync(), await modern.heartbeat()]).toEqual([[0], []]);
    await a.join(owning([0]));
    expect([await a.sync(), await modern.heartbeat()]).toEqual([[0], ["t-1"]]);
  }),
);

test(
  "a switch between the two rounds of a cooperative rebalance withholds the partition that is being revoked",
  withShard(async (rig) => {
    const [a] = await stableGroup(rig, {});
    await a.join(owning([0, 1]));
    const assignment = encodeAssignment([{ topicName: "t", partitions: [0] }]);
    await a.sync({ assignments: [{ memberId: a.memberId, assignment }] });
    await rig.failOver();
    const modern = await rig.join("modern");
    expect(await modern.heartbeat()).toEqual([]);
    await a.join(owning([0]));
    expect([await a.sync(), await modern.heartbeat()]).toEqual([[0], ["t-1"]]);
  }),
);

test(
  "the group returns to the classic protocol after the last other member has left",
  withShard(async (rig) => {
    const modern = await rig.join("modern");
    const [a] = await stableGroup(rig, {});
    await modern.heartbeat({ memberEpoch: -1 });
    expect([await a.heartbeat(), await rebalance(a)]).toEqual(["REBALANCE_IN_PROGRESS", [[0, 1]]]);
    expect([await a.heartbeat(), await typeOf(rig)]).toEqual(["REBALANCE_IN_PROGRESS", "classic"]);
    await rig.failOver();
    expect([await a.commit(3), await rebalance(a), await a.heartbeat()]).toEqual(["ok", [[0, 1]], "ok"]);
    expect(a.leaderId).toBe(a.memberId);
  }),
);

test(
  "a static member restarts with the other protocol and keeps its partition",
  withShard(async (rig) => {
    const [a, b] = await stableGroup(rig, { instanceId: "0" }, { instanceId: "1" });
    const modern = await rig.join("modern", { instanceId: "1" });
    expect(modern.partitions).toEqual(["t-1"]);
    expect([await a.heartbeat(), await b.heartbeat(), await b.commit(1)]).toEqual([
      "ok",
      "FENCED_INSTANCE_ID",
      "FENCED_INSTANCE_ID",
    ]);
    await modern.heartbeat({ memberEpoch: -2 });
    expect(await rebalance(new ClassicClient(rig, "c", { instanceId: "1" }))).toEqual([[1]]);
  }),
);

test(
  "a classic member that heartbeats but does not rejoin is removed after its rebalance timeout",
  withShard(async (rig) => {
    const [a] = await stableGroup(rig, {});
    const modern = await rig.join("modern");
    for (let second = 0; second < 6; second += 1) await Promise.all([a.heartbeat(), rig.pass(1_000)]);
    expect([await rig.lastCause(), await modern.heartbeat()]).toEqual(["rebalance-timeout", ["t-0", "t-1"]]);
  }),
);

test(
  "a join that cannot switch the group names the cause and changes nothing",
  withShard(async (rig) => {
    const [a] = await stableGroup(rig, {});
    expect(await codeOf(rig.join("modern", { topicPattern: "(" }))).toBe("INVALID_REGULAR_EXPRESSION");
    expect([await a.heartbeat(), await typeOf(rig)]).toEqual(["ok", "classic"]);
    await a.join();
    await a.sync({ assignments: [{ memberId: a.memberId, assignment: withUserData([]) }] });
    await expect(rig.join("modern")).rejects.toThrow("its assignor passes data of its own");
    expect(await a.heartbeat()).toBe("ok");
    await a.leave();
    await rig.join("modern");
    for (const options of [{ protocolType: "connect" }, offering(["stream"])])
      await expect(new ClassicClient(rig, "c", options).join()).rejects.toThrow("is not that of a plain consumer");
  }),
);

test.each(Array.from({ length: 20 }, (_, seed) => seed))(
  "seed %i: members restart with any protocol during failovers, and no partition ever has two owners",
  (seed) =>
    withShard(async (rig) => {
      await rig.setTopic("t", 6);
      const random = new Random(seed);
      const owned = [[], [], [], []];
      const protocols = ["eager", "cooperative", "consumer"];
      let phase = "faults";
      const sometimes = () => phase === "faults" && random.chance(0.04);
      const pause = () => rig.pass(random.pick([5, 100, 400]));
      const staysAs = (protocol) =>
        phase === "faults" ? !sometimes() : phase === "healthy" && protocol === protocols[seed % 3];

      function own(at, partitions) {
        owned[at] = partitions;
        expect(new Set(owned.flat()).size, JSON.stringify(owned)).toBe(owned.flat().length);
      }

      /** Assigns at random. As in KIP-429, a partition that changes hands goes to no member at first. */
      function assign({ members }) {
        const claims = members.map(({ metadata }) => decodeOwned(metadata)[0]?.partitions ?? []);
        const owners = Array.from({ length: 6 }, (_, partition) => {
          const claimant = claims.findIndex((claim) => claim.includes(partition));
          return claimant < 0 ? random.below(members.length) : sometimes() ? -1 : claimant;
        });
        return members.map(({ memberId }, at) => ({
          memberId,
          assignment: encodeAssignment([
            { topicName: "t", partitions: [...owners.keys()].filter((p) => owners[p] === at) },
          ]),
        }));
      }

      async function runClassic(at, instanceId, protocol) {
        const client = new ClassicClient(rig, `c${at}`, {
          instanceId,
          requiresMemberId: true,
          sessionTimeoutMs: 8_000,
          rebalanceTimeoutMs: 20_000,
        });
        for (let mustJoin = true; staysAs(protocol); await pause()) {
          if (!mustJoin) {
            const code = await client.heartbeat();
            expect(["ok", "REBALANCE_IN_PROGRESS", "NOT_COORDINATOR"]).toContain(code);
            mustJoin = code === "REBALANCE_IN_PROGRESS";
            continue;
          }
          if (protocol === "eager") own(at, []);
          const code = await codeOf(client.join(owning(owned[at])));
          if (code === "UNKNOWN_MEMBER_ID") {
            client.memberId = "";
            own(at, []);
          }
          if (code !== "ok" || client.kind !== "joined" || sometimes()) continue;
          await pause();
          if ((await codeOf(client.sync({ assignments: assign(client) }))) !== "ok" || sometimes()) continue;
          const revoked = owned[at].filter((partition) => !client.partitions.includes(partition));
          own(at, [...client.partitions, ...revoked]);
          await pause();
          own(at, client.partitions);
          mustJoin = revoked.length > 0;
        }
        own(at, []);
        if (instanceId === undefined) await client.leave();
      }

      async function runConsumer(at, instanceId, memberId) {
        let memberEpoch = 0;
        const send = () => {
          const partitions = [{ topicId: rig.image.topicIds.get("t"), partitions: owned[at] }];
          const request = { groupId: "g", memberId, memberEpoch, instanceId, clientId: "", topicNames: ["t"] };
          return rig.shard.membership.consumerHeartbeat(
            { ...request, rebalanceTimeoutMs: 20_000, owned: partitions },
            connection.signal,
          );
        };
        const connection = new AbortController();
        for (; staysAs("consumer"); await pause()) {
          const response = await send().catch(
            ({ code }) => void expect(["NOT_COORDINATOR", "UNRELEASED_INSTANCE_ID"]).toContain(code),
          );
          if (response === undefined || sometimes()) continue;
          memberEpoch = response.memberEpoch;
          own(at, response.assignment[0]?.partitions ?? []);
        }
        own(at, []);
        memberEpoch = instanceId === undefined ? -1 : -2;
        await codeOf(send());
        connection.abort();
      }

      async function run(at) {
        const instanceId = at < 2 ? `instance-${at}` : undefined;
        for (let restart = 0; phase !== "done"; restart += 1) {
          await pause();
          const protocol =
            phase === "faults" && random.chance(0.4)
              ? random.pick(protocols)
              : protocols[phase === "faults" ? restart % 2 : seed % 3];
          await (protocol === "consumer"
            ? runConsumer(at, instanceId, `m${at}-${restart}`)
            : runClassic(at, instanceId, protocol));
        }
      }

      async function injectFaults() {
        rig.log.append = (batch, done) => {
          const fails = sometimes();
          if (!fails || random.chance(0.5)) rig.batches.push(batch);
          done(fails ? { code: "NOT_LEADER_OR_FOLLOWER", message: "deposed" } : undefined);
        };
        for (let tick = 0; tick < 300; tick += 1) {
          if (tick === 130) phase = "healthy";
          if (rig.shard.signal.aborted || sometimes()) await rig.failOver();
          await rig.pass(400);
        }
        expect([await typeOf(rig), owned.flat().sort()]).toEqual([
          seed % 3 === 2 ? "consumer" : "classic",
          [0, 1, 2, 3, 4, 5],
        ]);
        phase = "done";
      }

      await Promise.all([injectFaults(), ...owned.keys().map(run)]);
    })(),
);
