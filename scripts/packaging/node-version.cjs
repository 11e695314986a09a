// Runs before the command is loaded, in syntax that an unsupported Node can still parse.

function isAtLeast(version, wanted) {
  const [major, minor] = version.split(".").map(Number);
  const [wantedMajor, wantedMinor] = wanted.split(".").map(Number);
  return major > wantedMajor || (major === wantedMajor && minor >= wantedMinor);
}

function reject(problem) {
  console.error(`varve: ${problem}`);
  process.exit(1);
}

const { node, bun, deno } = process.versions;
const isSupported = isAtLeast(node, node.startsWith("20.") ? "20.19" : "22.12");

function checkNode() {
  if (!isSupported) reject(`needs Node 20.19+ or 22.12+, and this is Node ${node}`);
  if (process.argv[2] === "server" && !isAtLeast(node, node.startsWith("22.") ? "22.23" : "24.17"))
    console.error(`varve: Node ${node} lacks HTTP/2 security fixes; run production servers on Node 24.17 or newer`);
}

/** Rejects a Bun or Deno that cannot run the command, and warns of one that is older than the tested version. */
function checkOtherRuntime(name, version, tested) {
  if (isAtLeast(version, tested)) return;
  const startsNodes = ["server", "up"].includes(process.argv[2]);
  // A runtime that reports Node 24 locks its data directory with SQLite.
  if (!isSupported || (startsNodes && isAtLeast(node, "24.0") && !require("node:module").isBuiltin("node:sqlite")))
    reject(`needs Node or ${name} ${tested}+, and this is ${name} ${version}`);
  if (startsNodes) console.error(`varve: servers are untested on ${name} ${version}; use Node or ${name} ${tested}+`);
}

if (bun !== undefined) checkOtherRuntime("Bun", bun, "1.4");
else if (deno !== undefined) checkOtherRuntime("Deno", deno, "2.9");
else checkNode();
