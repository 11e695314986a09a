// The container engine as its command line, and whether there is one. Who installs and starts it: .ci/run, or the person whose machine it is.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";

/** Why containers cannot be tested here, as a sentence; undefined when they can, or must: VARVE_TEST_DOCKER=require makes it a failure. */
export function whyNoEngine(): string | undefined {
  if (process.env.VARVE_TEST_DOCKER === "require") return undefined;
  const { status } = spawnSync("docker", ["info"], { stdio: "ignore" });
  return status === 0 ? undefined : "no container engine answers here (`docker info` says why)";
}

/** Runs `docker` to its end. @returns its standard output. @throws with what it said when it fails. */
export async function docker(args: readonly string[], input?: NodeJS.ReadableStream): Promise<string> {
  const child = spawn("docker", args, { stdio: ["pipe", "pipe", "pipe"], env: environment() });
  let [out, err] = ["", ""];
  child.stdout.on("data", (piece: Buffer) => {
    out += piece.toString();
  });
  child.stderr.on("data", (piece: Buffer) => {
    err += piece.toString();
  });
  // An engine that refuses early reads no further.
  child.stdin.on("error", () => undefined);
  if (input === undefined) child.stdin.end();
  else input.pipe(child.stdin);
  const [code] = (await once(child, "close")) as [number | null];
  if (code !== 0) throw new Error(`docker ${args.join(" ")} ended with ${code}:\n${out}${err}`);
  return out.trim();
}

/** Clients that build with BuildKit need a part of it that Debian's package lacks. */
function environment(): NodeJS.ProcessEnv {
  hasBuildKit ??= spawnSync("docker", ["buildx", "version"], { stdio: "ignore" }).status === 0;
  return hasBuildKit ? process.env : { ...process.env, DOCKER_BUILDKIT: "0" };
}

let hasBuildKit: boolean | undefined;

/** `docker-compose` where the client has no `docker compose`. */
export function isComposeStandalone(): boolean {
  return spawnSync("docker", ["compose", "version"], { stdio: "ignore" }).status !== 0;
}

/** Later versions come as `docker-compose`, too. */
export function isComposeOne(): boolean {
  isOne ??= isComposeStandalone() && spawnSync("docker-compose", ["version", "--short"], { encoding: "utf8" }).stdout.startsWith("1.");
  return isOne;
}

let isOne: boolean | undefined;
