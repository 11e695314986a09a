// How long decisions block the event loop, on a clock that advances as they run.

import type { Clock } from "@varve/runtime";
import { stepBudgetMs } from "@varve/runtime";
import { expect, test } from "vitest";
import { DecisionLoop } from "../src/decision-loop.ts";
import { StateMachine } from "../src/state-machine.ts";
import { inProcess, patient } from "./platform.ts";
import { ScriptedLog } from "./scripted-log.ts";

test("read-only requests are decided in time slices, yielding in between", () =>
  inProcess(async ({ clock }) => {
    let spentMs = 0;
    const busyClock: Clock = {
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs() + spentMs,
      setTimer: (delayMs, act) => clock.setTimer(delayMs, act),
      defer: (act) => clock.defer(act),
    };
    const log = new ScriptedLog();
    const loop = new DecisionLoop(log, new StateMachine(), busyClock, {
      committed() {},
      leadership() {},
      batchCommitted() {},
    });
    await log.start(loop);
    /** Decisions between two turns of other work. */
    const runs: number[] = [0];
    let isOver = false;
    const otherWork = () => {
      runs.push(0);
      if (!isOver) clock.defer(otherWork);
    };
    otherWork();
    const askFor = (costMs: number) =>
      loop.submit(() => {
        spentMs += costMs;
        runs[runs.length - 1]! += 1;
        return { records: [], response: costMs };
      }, patient);
    const costsMs = [...Array(20).fill(stepBudgetMs / 4), ...Array(5).fill(10 * stepBudgetMs)];
    expect(await Promise.all(costsMs.map(askFor))).toEqual(costsMs);
    isOver = true;
    expect(runs.filter((count) => count > 0)).toEqual([4, 4, 4, 4, 4, 1, 1, 1, 1, 1]);
  }));
