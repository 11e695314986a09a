// A failed assertion ends the node, so no client may be able to reach one. These seeded histories mix valid and
// absurd queue calls, overlap them, and reload the queue. Each call must succeed or throw a `ClusterError`.

import { queueLimits } from "@varve/coordinators";
import { ClusterError, queueHeaders } from "@varve/model";
import { Random } from "@varve/sim";
import { afterEach, expect, test, vi } from "vitest";
import { orders, ordersPartition, topicId } from "../broker-rig.ts";
import { newEpoch, stateTopic, withQueues } from "./queue-rig.ts";

const absurdNumbers = [-1, 0, -(2 ** 31), 2 ** 31 - 1, 2 ** 32, Number.MAX_SAFE_INTEGER];
const absurdTexts = ["", "-1", "0", "NaN", "\u0000", "999999999999999", "x".repeat(300)];
const states = ["ready", "locked", "delayed", "blocked", "dead"];
const settings = {
  "share.order": ["key", "none"],
  "share.delivery.count.limit": [-1, 1, 5],
  "share.record.lock.duration.ms": [1_000, 30_000],
  "share.lock.expiry": ["count"],
  "share.retry.backoff.ms": [0, 500],
  "share.key.concurrency": [-1, 1, 2],
  "share.key.rate.limit.jobs": [-1, 2],
  "share.rate.limit.jobs": [-1, 5],
  "share.history.jobs": [0, 3],
  "share.filter": ["", '{"header":"color","equals":"red"}'],
  "share.expired.dead.letter": [true, false],
  "errors.deadletterqueue.topic.name": ["", "dlq", "orders", "missing"],
};

/** One function per kind of call, which draws its arguments from `random`. */
function randomCalls(rig, random: Random) {
  const { api } = rig;
  const groupId = "g";
  const deliveries = [];
  const subscriptions = new Map();
  // Only plain jobs are locked in runs and reserved, so some histories have no others.
  const headerChance = random.pick([0, 0.03, 0.2]);
  const epochs = { [orders]: 0, [stateTopic]: 0 };

  const signal = () => new AbortController().signal;
  const number = (valid: number) => (random.chance(0.05) ? random.pick(absurdNumbers) : valid);
  const text = (...valid: unknown[]) => String(random.pick(random.chance(0.05) ? absurdTexts : valid));
  const sometimes = (value) => (random.chance(0.15) ? value : undefined);
  const offset = () => number(Math.max(0, rig.partition.log.logEnd - random.below(12)));
  const id = () => (random.chance(0.02) ? { topicId: topicId(99), partition: number(7) } : ordersPartition);
  const member = () => ({ groupId, memberId: text("a", "b"), from: "earliest", partitions: [id()] });
  const someStates = () => states.filter(() => random.chance(0.4));
  const position = () => ({ id: id(), offset: offset(), topicName: "orders" });

  function record(flow?: string) {
    const soonMs = Math.floor(rig.clock.wallMs()) + random.below(2_000);
    const all = {
      [queueHeaders.deliverAt]: text(soonMs),
      [queueHeaders.expiresAt]: text(soonMs),
      [queueHeaders.priority]: text(-1, 1, 2),
      [queueHeaders.jobId]: text("x", "y", soonMs),
      [queueHeaders.keepResult]: text(1),
      [queueHeaders.attempts]: text(1, 2),
      [queueHeaders.deduplicationId]: text("x", "y"),
      [queueHeaders.onlyGroup]: text(groupId, groupId, "other"),
      [queueHeaders.origin]: text(`${orders} 0 ${offset()}`),
    };
    const headers = Object.fromEntries(Object.entries(all).filter(() => random.chance(headerChance)));
    if (queueHeaders.deduplicationId in headers)
      headers[queueHeaders.deduplicationMode] = text("drop", "replace", "keepLast");
    if (flow !== undefined) headers[queueHeaders.flow] = text(flow);
    return { key: random.pick([null, null, "k", "l"]), headers: { ...headers, color: text("red", "blue") } };
  }

  return {
    send() {
      if (!random.chance(2 * headerChance))
        return rig.send(Array.from({ length: random.integer(1, 4) }, () => record()));
      const rule = random.pick(["wait", "fail", "continue"]);
      const flow = [`0/3;;${rule};1,2`, `1/3;0;${rule};`, `2/3;0;${rule};`].map(record);
      return rig.send(random.chance(0.2) ? random.shuffle(flow) : flow);
    },
    async acquire() {
      const request = {
        ...member(),
        maxRecords: number(random.pick([1, 3, 100])),
        maxBytes: number(1e6),
        maxWaitMs: number(random.pick([0, 100])),
        concurrency: number(4),
        lockMs: sometimes(number(200)),
        filter: sometimes(text('{"header":"color","equals":"red"}')),
        jobsPerKey: sometimes(number(3)),
        follows: sometimes([{ partition: 0, offset: offset() }]),
        ignoresLaterLocks: sometimes(true),
        retry: sometimes(number(1)),
      };
      // A member that has retried must go on numbering its calls, so retries have a member of their own.
      if (request.retry !== undefined) request.memberId = "retrying";
      const { memberId } = request;
      const caller = new AbortController();
      if (random.chance(0.1))
        rig.clock.setTimer(random.below(3), () => caller.abort(new ClusterError("NETWORK_EXCEPTION", "gone")));
      const [{ value }] = await (subscriptions.get(memberId) ?? api).acquire(request, caller.signal);
      for (const range of value?.ranges ?? []) deliveries.push({ ...range, memberId });
      return value?.ranges.length > 0;
    },
    async acknowledge() {
      const guessed = { memberId: text("a", "b"), firstOffset: offset(), lastOffset: offset(), deliveryCount: 1 };
      const { memberId, firstOffset, lastOffset, deliveryCount } = random.pick([guessed, ...deliveries.slice(-3)]);
      const acknowledgements = Array.from({ length: random.integer(1, 2) }, () => ({
        id: id(),
        firstOffset: number(random.pick([firstOffset, lastOffset])),
        lastOffset: number(lastOffset),
        deliveryCount: sometimes(number(deliveryCount)),
        leaderEpoch: sometimes(number(epochs[orders] - random.below(2))),
        action: {
          kind: random.pick(["accept", "accept", "release", "reject", "renew", "return", "postpone"]),
          cause: text("failed"),
          delayMs: number(random.pick([0, 300])),
          lockMs: sometimes(number(200)),
          durationMs: sometimes(number(5)),
          log: sometimes(text("a line")),
          isInOrder: random.chance(0.4),
          mayRelock: random.chance(0.5),
          isInterrupted: sometimes(true),
          isUnstarted: sometimes(true),
          isLeaving: sometimes(true),
        },
      }));
      const outcomes = await api.acknowledge({ groupId, memberId, acknowledgements }, signal());
      return outcomes.some(({ kind }) => kind === "ok");
    },
    hold() {
      const partitions = random.chance(0.2) ? [id(), id()] : [id()];
      const received = partitions.map(() => sometimes([offset(), offset(), number(1)]) ?? []);
      const request = {
        ...member(),
        partitions,
        received,
        generation: number(random.below(9)),
        onlyReturns: sometimes(true),
      };
      if (random.chance(0.5)) subscriptions.get(request.memberId)?.close();
      const subscription = api.subscribe(() => subscriptions.delete(request.memberId));
      subscriptions.set(request.memberId, subscription);
      return subscription.hold(request);
    },
    configure() {
      const [key, values] = random.pick(Object.entries(settings));
      return rig.configure({ [key]: text(...values) });
    },
    change() {
      const action = random.pick(["cancel", "abort", "promote"]);
      return api.changeJobs({ groupId, id: id(), offsets: [offset(), offset()], action }, signal());
    },
    purge: () =>
      api.purgeJobs({ groupId, id: id(), states: someStates(), beforeOffset: sometimes(offset()) }, signal()),
    list: () =>
      api.listJobs(
        {
          groupId,
          id: id(),
          fromOffset: offset(),
          limit: number(5),
          states: someStates(),
          readsAhead: sometimes(true),
        },
        signal(),
      ),
    describeJob: () => api.describeJob({ groupId, jobId: text("", "x"), position: position() }, signal()),
    awaitJobs: () =>
      api.awaitJobs({ groupId, jobs: [{ jobId: text("", "x"), position: position() }], maxWaitMs: 200 }, signal()),
    describe: () => api.describeQueue(text(groupId), signal()),
    heartbeat: () =>
      api.queueHeartbeat(
        {
          ...member(),
          clientId: text("c"),
          clientHost: "",
          topicNames: [text("orders")],
          isLeaving: random.chance(0.7),
        },
        signal(),
      ),
    releaseMember: async () => api.releaseMember(groupId, text("a", "b")),
    reset: () => api.resetQueue(groupId, id(), sometimes("latest") ?? offset(), undefined, signal()),
    delete: () => api.deleteQueue(groupId, sometimes([id().topicId]), sometimes(text("owner")), signal()),
    elect() {
      const topic = random.pick([orders, stateTopic]);
      epochs[topic] += 1;
      return rig.commit({ ...newEpoch(topic, epochs[topic]), partitionEpoch: epochs[topic] });
    },
  };
}

afterEach(() => vi.restoreAllMocks());

test.each([1, 2, 3, 4, 5, 6])("no valid or absurd queue call reaches an assertion (seed %i)", (seed) =>
  withQueues(async (rig) => {
    const random = new Random(seed);
    // These seeds spill all state to disk.
    if (seed % 2 === 0) vi.spyOn(queueLimits, "residentBytesMax", "get").mockReturnValue(0);
    const calls = randomCalls(rig, random);
    const frequent = ["send", "send", "acquire", "acquire", "acquire", "acknowledge", "acknowledge", "acknowledge"];
    const effective = new Set<string>();
    const bugs: unknown[] = [];
    await rig.configure({ "share.order": random.pick(["key", "none"]) });
    for (let step = 0; step < 400 && bugs.length === 0; step += 1) {
      const name = random.pick(random.chance(0.75) ? frequent : Object.keys(calls));
      calls[name]().then(
        (hadEffect) => hadEffect === true && effective.add(name),
        (error) => {
          // The rig reports a rejected produce as a plain error.
          if (!(error instanceof ClusterError) && !(name === "send" && error.name === "Error")) bugs.push(error);
        },
      );
      if (random.chance(0.7)) await rig.sleep(random.pick([0, 1, 5, 5, 30, 400]));
    }
    await rig.sleep(40_000);
    if (bugs.length > 0) throw bugs[0];
    expect(effective).toEqual(new Set(["acquire", "acknowledge"]));
  }),
);
