// Deterministic in-memory ports: virtual time, faulty disks and faulty networks, driven by one seed.
// world.ts lists the fault model.
//
// To crash at each disk effect of a workload and inspect what survives:
//
//     const turn = batchedTurn(setImmediate);
//     const machine = diskOnly({ seed, turn });
//     await machine.run(({ disk, clock, entropy, openStore, logger, metrics }) => prepare(disk));   // → { kind: "finished", value }
//     machine.disk.dieAt(machine.disk.effects + n, "torn", "power");     // n-th effect from now; "before" | "torn" | "after"; "process" | "power"
//     const outcome = await machine.run(({ disk }) => history(disk));    // → { kind: "died" }
//     machine.kill("power", "drop");                                     // again, with nothing in between; "drop" | "keep" | "draw"
//     await machine.run(({ disk }) => recoverAndCheck(disk));            // a new process on the surviving data
//     machine.disk.failNextSync("a.log"); machine.disk.flipBit("a.log", 17); machine.disk.capacityBytes = 1_000;
//
// Effects are disk mutations: writes, truncations, syncs, creations, renames, removals, and batches
// of stores. Reads have no ordinal: a crash at a read equals one after the previous effect. A
// "torn" crash interrupts a write or sync; an atomic effect (a rename, a batch) is dropped. A
// workload of n effects is fully covered when `dieAt(effects + n + 1, …)` ends with "finished".
//
// To run several nodes (pass `faults: drawFaults(seed)` to inject faults):
//
//     using world = createWorld({ seed, turn, compression, faults: noFaults, unhandledRejections, invariants });
//     const server = await world.run(startServer(world.node("broker-1").ports));       // listens on "broker-1:9092"
//     world.after(5_000, () => world.node("broker-1").kill("power"));
//     world.network.cut("client", "broker-1", "one");
//     await world.runUntil(() => acked > 1_000, 60_000);                               // or runFor(ms), or run(promise)
//     world.setFaults(noFaults); world.network.healAll();
//     await world.run(startServer(world.node("broker-1").restart()));
//     world.trace.hash; world.trace.counts; world.trace.tail(50);                      // same seed, same hash; what fired, how often
//
// A crashed process's port calls have no effect, and it receives no more events.
// Simulated code may await only ports. Anything else, such as a dynamic import, breaks determinism.

export { batchedTurn } from "./batched-turn.ts";
export { busyClock } from "./busy-clock.ts";
export * from "./clock.ts";
export { type PowerCut, sectorBytes, unsyncedChangesMax } from "./disk/content.ts";
export * from "./disk/faults.ts";
export * from "./disk/file-system.ts";
export { heldTooLongCounter } from "./disk/held-files.ts";
export * from "./disk/sim-disk.ts";
export * from "./disk-only.ts";
export type { Death, Incarnation } from "./incarnation.ts";
export * from "./logger.ts";
export * from "./machine.ts";
export * from "./metrics.ts";
export * from "./network/faults.ts";
export * from "./network/links.ts";
export * from "./network/sim-network.ts";
export * from "./node.ts";
export * from "./object-store.ts";
export * from "./random.ts";
export * from "./scheduler.ts";
export * from "./store.ts";
export * from "./trace.ts";
export * from "./world.ts";
