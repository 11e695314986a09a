// Supervises two stand-ins and prints their pids, for the test that kills a supervisor.

import { Supervisor } from "../src/supervisor/supervisor.ts";
import { standIn } from "./stand-in.ts";

const nodes = [1, 2].map((nodeId) => ({ nodeId, args: ["serve"] }));
const supervisor = new Supervisor(standIn, nodes, () => {});
supervisor.start();
await supervisor.whenServing(new AbortController().signal);
console.log(JSON.stringify(supervisor.nodeIds.map((nodeId) => supervisor.pidOf(nodeId))));
