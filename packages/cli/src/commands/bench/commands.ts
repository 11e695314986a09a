// The `varve bench` branch of the command tree.

import { type Command, command } from "../../definition/command.ts";
import { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import { groupFlags, sendFlags, workloadFlags } from "./flags.ts";

const common = { ...formatFlags, ...connectionFlags, ...timeoutFlags, ...workloadFlags };
const shared = ["format", "bootstrap", "timeout"];

export const benchCommands: readonly Command[] = [
  command({
    path: "bench produce",
    about: "Measure write throughput and ack latency on a temporary topic",
    flags: { ...common, ...sendFlags },
    shared,
    example: "bench produce --size 1KiB --partitions 6 --duration 30s",
    load: () => import("./bench-produce.ts"),
  }),
  command({
    path: "bench consume",
    about: "Fill a temporary topic, then measure how fast it is read",
    flags: common,
    shared,
    example: "bench consume --size 100 --compression lz4",
    load: () => import("./bench-consume.ts"),
  }),
  command({
    path: "bench e2e",
    about: "Measure latency from producer to consumer on a temporary topic",
    flags: { ...common, ...sendFlags, ...groupFlags },
    shared,
    example: "bench e2e --rate 2000 --format json",
    load: () => import("./bench-e2e.ts"),
  }),
];
