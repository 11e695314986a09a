// The ring of samples behind the charts: rates across restarts and outages, and its bounds.

import type { BrokerSample, SampledBacklog } from "@varve/api";
import { ClusterError } from "@varve/model";
import { expect, onTestFinished, test, vi } from "vitest";
import { History } from "../src/monitoring/history.ts";
import { historyBacklogsMax, historySamplesMax } from "../src/monitoring/limits.ts";
import { keepSampling } from "../src/monitoring/sampling.ts";

function sample(seconds: number, producedRecords: number, more: Partial<BrokerSample> = {}): BrokerSample {
  const unused = { producedBytes: 0, fetchedBytes: 0, acceptedJobs: 0, failedJobs: 0, deadLetteredJobs: 0 };
  const uptimeMs = seconds * 1_000;
  return { incarnation: "first", uptimeMs, producedRecords, ...unused, groupLags: [], queueDepths: [], ...more };
}

function historyOf(readings: readonly Record<number, BrokerSample | undefined>[], history = new History()): History {
  for (const [at, reading] of readings.entries())
    history.add(at, new Map(Object.entries(reading).map(([nodeId, of]) => [Number(nodeId), of])));
  return history;
}

const produced = (history: History) => history.rates().map(({ rates }) => rates.producedRecords);
const lag = (groupId: string, topicName: string, size: number): SampledBacklog => ({ groupId, topicName, size });
const lagging = (...groupLags: SampledBacklog[]) => sample(0, 0, { groupLags });
const lags = (history: History, groupId: string, isVisible = (_: string) => true) =>
  history.backlog("groupLags", groupId, isVisible).map(({ size }) => size);

test("a rate sums the brokers, each over its own interval", () => {
  const history = historyOf([
    { 1: sample(10, 1_000), 2: sample(500, 0) },
    { 1: sample(20, 1_100), 2: sample(504, 10) },
  ]);
  expect(produced(history)).toEqual([null, 12.5]);
});

test("a restart is a gap, even if the new counter has overtaken the old", () => {
  const second = { incarnation: "second" };
  const history = historyOf([
    { 1: sample(1, 10), 2: sample(1, 10) },
    { 1: sample(11, 20), 2: sample(8, 5_000, second) },
    { 1: sample(21, 30), 2: sample(18, 5_010, second) },
  ]);
  expect(produced(history)).toEqual([null, null, 2]);
});

test("a silent broker is a gap until it is fenced, and its return is no spike", () => {
  const history = historyOf([
    { 1: sample(0, 0), 2: sample(0, 0) },
    { 1: sample(10, 10), 2: undefined },
    { 1: sample(20, 30) },
    { 1: sample(30, 50) },
    { 1: sample(40, 70), 2: sample(40, 9_000) },
    { 1: sample(50, 80), 2: sample(50, 9_010) },
  ]);
  expect(produced(history)).toEqual([null, null, null, 2, null, 2]);
});

test("a late response does not shorten the next interval, which would make one batch a spike", async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const clock = {
    wallMs: Date.now,
    monotonicMs: Date.now,
    defer: setImmediate,
    setTimer(delayMs: number, callback: () => void) {
      const timer = setTimeout(callback, delayMs);
      return { cancel: () => clearTimeout(timer) };
    },
  };
  let calls = 0;
  const respond = async () => {
    const batches = calls++;
    await new Promise((resolve) => setTimeout(resolve, batches === 0 ? 900 : 1));
    return sample(Date.now() / 1_000, 400 * batches);
  };
  const [history, draining] = [new History(), new AbortController()];
  const sampling = keepSampling(history, { liveBrokers: () => [1], sample: respond }, clock, draining.signal);
  await vi.advanceTimersByTimeAsync(1_500);
  draining.abort(new ClusterError("BROKER_NOT_AVAILABLE", "this node is shutting down"));
  await sampling;
  expect(produced(history)).toEqual([null, 798.4]);
});

test("lag sums the visible topics, counts a group with two coordinators once, and is unknown if a part is", () => {
  const both = lagging(lag("billing", "orders", 5), lag("billing", "payroll", 100));
  const history = historyOf([
    { 1: lagging(lag("billing", "orders", 3), lag("audit", "orders", 9)) },
    { 1: both, 2: both },
    { 1: lagging(lag("billing", "orders", 7)) },
    { 1: undefined },
  ]);
  expect(lags(history, "billing")).toEqual([3, 105, null, null]);
  expect(lags(history, "billing", (topic) => topic === "orders")).toEqual([3, 5, 7, null]);
  expect(history.backlog("queueDepths", "billing", () => true).map(({ size }) => size)).toEqual(Array(4).fill(null));
});

test("only the last hour is kept, and a topic that a group has left stops hiding its lag", () => {
  const readings = Array.from({ length: 2 * historySamplesMax + 5 }, (_, at) => ({
    1: lagging(lag("billing", "orders", at), ...(at < historySamplesMax + 10 ? [lag("billing", "old", 0)] : [])),
  }));
  const sizes = lags(historyOf(readings), "billing");
  expect(sizes).toHaveLength(historySamplesMax);
  expect([sizes[0], sizes[5], sizes[40], sizes.at(-1)]).toEqual([365, null, 405, 724]);
});

test("at the limit, a group with lag replaces one that has had none, and no other", () => {
  const crowd = (size: number) => Array.from({ length: historyBacklogsMax }, (_, at) => lag(`g${at}`, "orders", size));
  const late = lag("late", "orders", 4);
  expect(lags(historyOf([{ 1: lagging(...crowd(0)) }, { 1: lagging(late) }]), "late")).toEqual([null, 4]);
  expect(lags(historyOf([{ 1: lagging(...crowd(1)) }, { 1: lagging(late) }]), "late")).toEqual([null, null]);
});

test("a queue's deliveries sum its topics, and are unknown while a broker reports none", () => {
  const queues = (...queueDepths: SampledBacklog[]) => ({ 1: sample(1, 0, { queueDepths }) });
  const busy = (topic: string, acceptedRate: number) => ({ ...lag("mail", topic, 0), acceptedRate, failedRate: 0.1 });
  const history = historyOf([queues(lag("mail", "a", 0)), queues(busy("a", 2.5), busy("b", 4)), { 1: undefined }]);
  expect(history.deliveries("acceptedRate", "mail", () => true)).toEqual([null, 6.5, null]);
  expect(history.deliveries("failedRate", "mail", (topic) => topic === "a")).toEqual([null, 0.1, null]);
});
