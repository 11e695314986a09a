// Classic clients under random failovers, failed writes, lost responses, pauses and restarts.

import { Random } from "@varve/sim";
import { expect, test } from "vitest";
import { ClassicClient, codeOf } from "./classic-client.ts";
import { withShard } from "./rig.ts";

const recoverable = [
  "ok",
  "NOT_COORDINATOR",
  "COORDINATOR_NOT_AVAILABLE",
  "REBALANCE_IN_PROGRESS",
  "ILLEGAL_GENERATION",
  "UNKNOWN_MEMBER_ID",
];

test.each(Array.from({ length: 20 }, (_, seed) => seed))(
  "seed %i: one committer per partition and generation, and the group converges",
  (seed) =>
    withShard(async (rig) => {
      const random = new Random(seed);
      let phase = "faults";
      const sometimes = () => phase === "faults" && random.pick([true, ...Array(24).fill(false)]);
      const lastCommits = [{ generation: 0 }, { generation: 0 }];

      async function commit(client, name) {
        const { generation, partitions } = client;
        for (const partition of partitions) {
          if ((await client.commit(generation, { partition })) !== "ok") continue;
          if (generation <= lastCommits[partition].generation)
            expect({ generation, name }).toEqual(lastCommits[partition]);
          lastCommits[partition] = { generation, name };
        }
      }

      async function run(name, options) {
        const client = new ClassicClient(rig, name, { sessionTimeoutMs: 4_000, rebalanceTimeoutMs: 3_000, ...options });
        let step = "join";
        while (phase !== "done") {
          await rig.pass(sometimes() ? 6_000 : random.pick([5, 100, 500]));
          if (step === "heartbeat") await commit(client, name);
          const code = await (step === "heartbeat" ? client.heartbeat() : codeOf(client[step]()));
          expect(recoverable).toContain(code);
          if (sometimes()) await client.leave();
          if (code === "UNKNOWN_MEMBER_ID" || sometimes()) client.memberId = "";
          if (step === "heartbeat" && code === "NOT_COORDINATOR" && client.memberId !== "") continue;
          const mustJoin = code !== "ok" || client.kind !== "joined" || client.memberId === "" || sometimes();
          step = mustJoin ? "join" : step === "join" ? "sync" : "heartbeat";
        }
        return client.partitions;
      }

      async function injectFaults() {
        rig.log.append = (batch, done) => {
          const fails = sometimes();
          if (!fails || random.pick([true, false])) rig.batches.push(batch);
          done(fails ? { code: "NOT_LEADER_OR_FOLLOWER", message: "deposed" } : undefined);
        };
        for (let tick = 0; tick < 200; tick += 1) {
          if (tick === 150) phase = "healthy";
          rig.log.unwritable = sometimes() ? { message: "the disk is full" } : undefined;
          if (rig.shard.signal.aborted || sometimes()) await rig.failOver();
          await rig.pass(400);
        }
        phase = "done";
      }

      const [, ...owned] = await Promise.all([
        injectFaults(),
        run("a"),
        run("b", { requiresMemberId: true }),
        run("c", { instanceId: "0" }),
      ]);
      expect(owned.flat().sort()).toEqual([0, 1]);
      const { state, groupEpoch, members } = await rig.shard.reads.describeGroup("g");
      expect([state, members.length, await rig.offsets()]).toEqual(["stable", 3, [groupEpoch, groupEpoch]]);
    })(),
);
