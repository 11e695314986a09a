// A member that holds the partitions of topic "bench" until it is killed or its stdin ends.

import { connect } from "@varve/client";

const [bootstrap, group] = process.argv.slice(2);
const varve = await connect(bootstrap!);
await varve.consume("bench", { group: group!, from: "earliest" }).ready();
process.stdin.resume().on("end", () => void varve.close());
console.log("ready");
