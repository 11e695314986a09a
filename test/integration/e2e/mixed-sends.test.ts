// A seeded mix of every kind of send through one client: each key keeps its call order, and each result is true.

import { DeliveryError, topic } from "@varve/client";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { scenario } from "./queues/fixture.ts";

const kinds = ["plain", "list", "bad list", "job", "async", "invalid", "aborted", "large", "post"] as const;
const call = fc.record({
  kind: fc.constantFrom(...kinds),
  key: fc.constantFrom("a", "b", "c"),
  acks: fc.constantFrom("all", "leader", "none"),
  compression: fc.constantFrom("none", "none", "gzip"),
  stepMs: fc.nat(30),
  pauseMs: fc.constantFrom(0, 0, 0, 1, 20),
});

test.each(["the shared producer", "a producer with a small buffer"])("mixed sends through %s", (through) =>
  scenario({}, async ({ cluster, varve, read }) => {
    const rounds = await fc.sample(fc.array(call, { minLength: 20, maxLength: 60 }), { seed: 8, numRuns: 12 });
    for (const [round, calls] of rounds.entries()) {
      const name = `mixed-${round}`;
      await varve.admin.createTopic({ name, partitions: 2 });
      const own = varve.producer({ bufferBytes: 4_096, batchBytes: 1_024 });
      const isShared = through === "the shared producer";
      const validate = async (value) => {
        await cluster.pass(value.stepMs);
        return value.isValid ? { value } : { issues: [{ message: "invalid" }] };
      };
      const typed = topic(name, { "~standard": { version: 1, vendor: "test", validate } });
      const outcomes: Promise<{ key: string; ids: string[]; isStored: boolean | undefined }>[] = [];
      for (const [at, { kind, key, stepMs, pauseMs, ...format }] of calls.entries()) {
        const ids = isShared && kind.endsWith("list") ? [`${at}.0`, `${at}.1`] : [`${at}`];
        const padding = kind === "large" ? "x".repeat(5_000) : "";
        const records = ids.map((id) => ({ key, value: JSON.stringify({ id, padding }) }));
        const send = (to, given, options = {}) =>
          isShared ? varve.send(to, given, { ...format, ...options }) : own.send(to, given, options);
        const aborting = new AbortController();
        const start = () => {
          const value = { id: ids[0], stepMs, isValid: kind !== "invalid" };
          if (kind === "async" || kind === "invalid") return send(typed, { key, value });
          if (kind === "job") return send(name, records[0], { delayMs: 1 + stepMs });
          if (kind === "post" && !isShared)
            return new Promise((resolve, reject) =>
              own.post(typed, { key, value }, (error) => (error ? reject(error) : resolve(0))),
            );
          if (ids.length === 1) return send(name, records[0], { signal: aborting.signal });
          return send(name, kind === "list" ? records : [...records, { key, value: "", timestamp: 2 ** 52 }]);
        };
        const mayFail = kind === "invalid" || kind === "bad list";
        outcomes.push(
          start().then(
            () => ({ key, ids, isStored: true }),
            (error) => {
              if (kind === "aborted") return { key, ids, isStored: undefined };
              if (!mayFail || (error instanceof DeliveryError && error.outcome !== "refused")) throw error;
              return { key, ids, isStored: false };
            },
          ),
        );
        if (kind === "aborted") aborting.abort();
        if (kind === "post") await own.ready();
        if (pauseMs > 0) await cluster.pass(pauseMs);
      }
      const results = await Promise.all(outcomes);
      await own.close();
      expect(own.bufferedBytes).toBe(0);
      await cluster.pass(100);
      const stored = await read(name);
      for (const key of ["a", "b", "c"]) {
        const ids = stored.filter((record) => record.keyText() === key).map((record) => record.json().id);
        const expected = results.filter(
          (result) => result.key === key && (result.isStored ?? ids.includes(result.ids[0])),
        );
        expect(ids).toEqual(expected.flatMap((result) => result.ids));
      }
    }
  }),
);
