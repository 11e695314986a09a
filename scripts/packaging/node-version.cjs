// Runs before the command is loaded, in syntax that an unsupported Node can still parse.

const [major, minor] = process.versions.node.split(".").map(Number);
const isAtLeast = (wantedMajor, wantedMinor) => major > wantedMajor || (major === wantedMajor && minor >= wantedMinor);

if (!(major === 20 ? minor >= 19 : isAtLeast(22, 12))) {
  console.error(`varve: needs Node 20.19+ or 22.12+, and this is Node ${process.versions.node}`);
  process.exit(1);
}
if (process.argv[2] === "server" && !(major === 22 ? minor >= 23 : isAtLeast(24, 17))) {
  console.error(
    `varve: Node ${process.versions.node} lacks HTTP/2 security fixes; run production servers on Node 24.17 or newer`,
  );
}
