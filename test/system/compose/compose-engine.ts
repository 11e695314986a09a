// Detects and calls the Docker CLI. The engine must already be running; in CI, .ci/run starts it.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";

/** The reason to skip container tests, if any. VARVE_TEST_DOCKER=require prevents skipping. */
export function whyNoEngine(): string | undefined {
  if (process.env.VARVE_TEST_DOCKER === "require") return undefined;
  const { status } = spawnSync("docker", ["info"], { stdio: "ignore" });
  return status === 0 ? undefined : "no container engine is reachable (`docker info` says why)";
}

/**
 * Runs `docker`.
 * @returns its stdout.
 * @throws with its output if it fails.
 */
export async function docker(args: readonly string[], input?: NodeJS.ReadableStream): Promise<string> {
  const child = spawn("docker", args, { stdio: ["pipe", "pipe", "pipe"], env: environment() });
  let [out, err] = ["", ""];
  child.stdout.on("data", (piece: Buffer) => {
    out += piece.toString();
  });
  child.stderr.on("data", (piece: Buffer) => {
    err += piece.toString();
  });
  // Docker stops reading stdin if it fails early.
  child.stdin.on("error", () => undefined);
  if (input === undefined) child.stdin.end();
  else input.pipe(child.stdin);
  const [code] = (await once(child, "close")) as [number | null];
  if (code !== 0) throw new Error(`docker ${args.join(" ")} ended with ${code}:\n${out}${err}`);
  return out.trim();
}

/** Disables BuildKit if buildx is missing, as it is in Debian's package. */
function environment(): NodeJS.ProcessEnv {
  hasBuildKit ??= spawnSync("docker", ["buildx", "version"], { stdio: "ignore" }).status === 0;
  return hasBuildKit ? process.env : { ...process.env, DOCKER_BUILDKIT: "0" };
}

let hasBuildKit: boolean | undefined;

/** True if `docker compose` is missing, so `docker-compose` must be used. */
export function isComposeStandalone(): boolean {
  return spawnSync("docker", ["compose", "version"], { stdio: "ignore" }).status !== 0;
}

/** Checks the version, because Compose 2 can also be installed as `docker-compose`. */
export function isComposeOne(): boolean {
  isOne ??=
    isComposeStandalone() &&
    spawnSync("docker-compose", ["version", "--short"], { encoding: "utf8" }).stdout.startsWith("1.");
  return isOne;
}

let isOne: boolean | undefined;
