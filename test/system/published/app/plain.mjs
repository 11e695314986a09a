// Runs the scenario from an ES module, and checks that the libraries add nothing to the built-ins.

import assert from "node:assert/strict";
import { createRequire } from "node:module";

const iteratorPrototype = Object.getPrototypeOf(Object.getPrototypeOf([].keys()));
const builtIns = [Promise, Map, Set, Object, Array, Symbol, Error].flatMap((type) => [type, type.prototype]);
const names = () =>
  [globalThis, iteratorPrototype, ...builtIns].map((object) => Object.getOwnPropertyNames(object).sort());
const before = names();

for (const name of [
  "@varve/client",
  "@varve/client/state",
  "@varve/postgres",
  "@varve/replay",
  "@varve/socket.io-adapter",
  "@varve/testing",
]) {
  // One copy of each class, however the library is loaded.
  assert.deepEqual(
    new Map(Object.entries(await import(name))),
    new Map(Object.entries(createRequire(import.meta.url)(name))),
  );
}
const { runScenario } = await import("./scenario.cjs");
await runScenario({ brokers: 3, disk: "folder", ports: true });
assert.deepEqual(names(), before);

// The gateway in @varve/testing must recognize the errors of @varve/client.
const cluster = await (await import("@varve/testing")).startCluster({ brokers: 1, http: true });
assert.equal((await fetch(`${cluster.httpUrls[0]}/v1/topics/absent`)).status, 404);
assert.equal((await fetch(`${cluster.httpUrls[0]}/console.js`)).status, 200);
await cluster[Symbol.asyncDispose]();
