// The entry point of every npm script; runs on Node 20 or newer. It installs dependencies and
// rebuilds the bundle when they are stale, then runs the command on the pinned Node 26, or on
// the machine's Node where the pinned one cannot run.
// Usage: node scripts/launch.mjs COMMAND [ARGUMENTS], with a command of ENTRIES.

import { spawn, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { constants } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { INSTALL_MS_MAX, installDependencies, probePinnedNode, unlinkPinnedNode } from "./install.mjs";
import { bundledSources, environmentOf, programOf, sourcesFingerprint, stampBundle } from "./program.mjs";
import { packageDirectories } from "./workspace.mjs";

const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));
const IS_WINDOWS = process.platform === "win32";
const MODULES = join(ROOT, "node_modules");
const STAMP = join(MODULES, ".varve-install");
const LOCK = join(MODULES, ".varve-install.lock");

const BIOME = "node_modules/@biomejs/biome/bin/biome";
/** Each command's script and leading arguments. */
const ENTRIES = {
  start: [bundledSources.start],
  test: ["test/runner/main.ts"],
  check: ["test/runner/check.ts"],
  ci: ["test/runner/ci.ts"],
  soak: ["test/runner/soak.ts"],
  sim: ["test/sim/main.ts"],
  bench: ["bench/main.ts"],
  shop: ["examples/shop.ts"],
  varve: [bundledSources.varve],
  pack: ["scripts/packaging/pack.ts"],
  lint: [BIOME, "check"],
  format: [BIOME, "check", "--write", "--linter-enabled=false"],
  generate: ["scripts/generate.ts"],
  site: ["site/main.ts"],
  release: ["scripts/release/build.ts"],
  publish: ["scripts/release/publish.ts"],
};
// Builds the bundle and fills the compile cache.
const WARM_UP = "scripts/warm.ts";

/** The oldest Node that runs all the sources, which use `await using`. */
const SOURCES_NODE = "24";
/** The oldest Node that strips types, which is enough to build the bundle. */
const BUNDLING_NODE = "22.18";

const WARM_UP_MS_MAX = 5 * 60_000;
const LOCK_POLL_MS = 200;
// One Ctrl-C arrives twice, from the terminal and from npm. Repeats this close are dropped.
const REPEATED_SIGNAL_MS = 500;

function log(text) {
  process.stderr.write(text);
}

/** An environment problem, reported without a stack trace. */
class LaunchError extends Error {}

/** The user cannot write to node_modules. */
class ReadOnlyError extends LaunchError {}

/** Every file whose change makes an install necessary, in a fixed order. */
function manifests() {
  const files = ["package.json", "pnpm-lock.yaml", "pnpm-workspace.yaml", "test/package.json", "bench/package.json"];
  return [...files, ...packageDirectories(ROOT).map((directory) => `${directory}/package.json`)];
}

function isMusl() {
  try {
    return process.platform === "linux" && readFileSync("/proc/self/maps", "utf8").includes("/ld-musl-");
  } catch {
    return false;
  }
}

/** Hashes the manifests and the platform, since native modules are platform-specific. */
function fingerprint() {
  const hash = createHash("sha256").update(`${process.platform} ${process.arch}${isMusl() ? " musl" : ""}`);
  for (const file of manifests()) {
    const path = join(ROOT, file);
    hash.update(`\0${file}\0`);
    if (existsSync(path)) hash.update(readFileSync(path));
  }
  return hash.digest("hex");
}

/**
 * The Node that the install chose, if the install matches the fingerprint `wanted`.
 * @returns its path as `node`. If that is the machine's Node, `problem` says why the pinned one cannot run.
 */
function installedRuntime(wanted) {
  try {
    const { fingerprint, node, problem, launchedBy } = JSON.parse(readFileSync(STAMP, "utf8"));
    // The bundle is built for the version of the machine's Node.
    const isCurrent = problem === undefined || (node === process.execPath && launchedBy === process.versions.node);
    return fingerprint === wanted && isCurrent && existsSync(node) ? { node, problem } : undefined;
  } catch {
    return undefined;
  }
}

/** Whether the chosen Node is `version` or newer. The pinned one always is. */
function isAtLeast({ problem }, version) {
  const [major, minor] = process.versions.node.split(".").map(Number);
  const [majorMin, minorMin = 0] = version.split(".").map(Number);
  return problem === undefined || major > majorMin || (major === majorMin && minor >= minorMin);
}

function tooOldError({ problem }) {
  return new LaunchError(
    `the pinned Node cannot run here (${problem}), and Node ${process.versions.node} is too old to run the sources; install Node ${SOURCES_NODE} or newer`,
  );
}

function pnpmVersion() {
  const { packageManager } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  return packageManager;
}

function isAlive(pid) {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return error.code === "EPERM";
  }
}

/** A process's start time, to detect pid reuse as in restarted containers. Empty without /proc. */
function startOf(pid) {
  try {
    return readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1).split(" ")[19];
  } catch {
    return "";
  }
}

/** Runs `install` under this clone's lock, waiting up to INSTALL_MS_MAX for it. */
function underLock(install) {
  try {
    takeLock();
  } catch (error) {
    if (["EACCES", "EPERM", "EROFS"].includes(error.code))
      throw new ReadOnlyError(`cannot write to ${MODULES}: ${error.message}`);
    throw error;
  }
  try {
    return install();
  } finally {
    rmSync(LOCK, { force: true });
  }
}

function takeLock() {
  mkdirSync(MODULES, { recursive: true });
  const deadline = Date.now() + INSTALL_MS_MAX;
  for (;;) {
    try {
      const file = openSync(LOCK, "wx");
      writeFileSync(file, `${process.pid} ${startOf(process.pid)}`);
      closeSync(file);
      return;
    } catch (error) {
      if (error.code !== "EEXIST") throw error;
    }
    const holder = lockHolder();
    if (holder === "gone") rmSync(LOCK, { force: true });
    else if (Date.now() > deadline)
      throw new LaunchError(`process ${holder} has been installing for too long; end it, or remove ${LOCK}`);
    else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LOCK_POLL_MS);
  }
}

/** The holder's pid, or "gone". An empty lock file counts as held for ten polls. */
function lockHolder() {
  try {
    const text = readFileSync(LOCK, "utf8");
    if (text === "") return Date.now() - statSync(LOCK).mtimeMs < 10 * LOCK_POLL_MS ? "unknown" : "gone";
    const [pid, start] = text.split(" ");
    return isAlive(Number(pid)) && ["", start].includes(startOf(pid)) ? pid : "gone";
  } catch {
    return "gone";
  }
}

/** Installs dependencies and chooses a Node, as `installedRuntime` returns it. Shows pnpm's output on failure. */
function install(wanted) {
  const pnpm = pnpmVersion();
  const startedAt = Date.now();
  // Remove the stamp first, so that an interrupted install is not taken as complete.
  rmSync(STAMP, { force: true });
  log(`varve: installing dependencies with ${pnpm} …`);
  const failure = installDependencies(ROOT, pnpm);
  const { path: node = process.execPath, problem } = probePinnedNode(ROOT);
  const runtime = { node, problem };
  if (problem !== undefined) unlinkPinnedNode(ROOT);
  if (failure !== undefined || !isAtLeast(runtime, BUNDLING_NODE)) {
    log(` failed\n${failure?.output ?? ""}`);
    throw failure === undefined ? tooOldError(runtime) : new LaunchError(failure.message);
  }
  if (existsSync(join(ROOT, WARM_UP))) warmUp(node);
  writeFileSync(STAMP, `${JSON.stringify({ fingerprint: wanted, ...runtime, launchedBy: process.versions.node })}\n`);
  log(` done in ${((Date.now() - startedAt) / 1000).toFixed(1)} s\n`);
  if (problem !== undefined)
    log(
      `varve: using this machine's Node ${process.versions.node}, since the pinned one cannot run here (${problem})\n`,
    );
  return runtime;
}

/**
 * Builds the bundle and compile cache. A failure only slows startup, so it is reported and
 * recorded, and not retried until a source changes.
 */
function warmUp(node) {
  const sources = sourcesFingerprint(ROOT);
  const run = spawnSync(node, [join(ROOT, WARM_UP)], {
    cwd: ROOT,
    env: { ...environmentOf(ROOT), ...process.env },
    encoding: "utf8",
    timeout: WARM_UP_MS_MAX,
    stdio: ["ignore", "ignore", "pipe"],
  });
  if (run.status === 0) return;
  log(` (${WARM_UP} failed, starts will be slower: ${failureIn(run)})`);
  try {
    stampBundle(ROOT, sources);
  } catch (error) {
    log(` (cannot record the failure, so the next start retries: ${error.message})`);
  }
}

/** A one-line reason for a child process's failure. */
function failureIn({ stderr, error, signal, status }) {
  if (error !== undefined) return error.message;
  if (signal !== null) return `ended by ${signal}`;
  return /^\w*Error.*$/m.exec(stderr)?.[0] ?? (stderr.trim().split("\n").at(-1) || `exit code ${status}`);
}

/** The command's Node arguments and environment. Rebuilds a stale bundle first. */
function programFor(node, command) {
  const isBundled = Object.hasOwn(bundledSources, command) && existsSync(join(ROOT, WARM_UP));
  const [script, ...args] = ENTRIES[command];
  if (!isBundled) return { args: [join(ROOT, script), ...args], environment: environmentOf(ROOT) };
  const program = programOf(ROOT, command);
  if (program.isFresh) return program;
  try {
    return underLock(() => {
      const current = programOf(ROOT, command);
      if (current.isFresh) return current;
      log("varve: the sources have changed; bundling …");
      const startedAt = Date.now();
      warmUp(node);
      log(` done in ${((Date.now() - startedAt) / 1000).toFixed(1)} s\n`);
      return programOf(ROOT, command);
    });
  } catch (error) {
    if (!(error instanceof ReadOnlyError)) throw error;
    log(`varve: the sources have changed and are run without a bundle, because this user ${error.message}\n`);
    return program;
  }
}

/** npm changes to the package root, but the user's relative paths start from INIT_CWD. */
function workingDirectory(command) {
  if (command !== "varve" && command !== "pack") return ROOT;
  const isRunByNpm = process.env.npm_lifecycle_event === command && process.env.INIT_CWD !== undefined;
  return isRunByNpm ? process.env.INIT_CWD : process.cwd();
}

/** Runs the command, forwarding stdio, signals and the exit code. */
function runCommand(runtime, command, args) {
  const { node } = runtime;
  const program = programFor(node, command);
  const runsSources = program.args[0].endsWith(".ts");
  if (runsSources && !isAtLeast(runtime, SOURCES_NODE)) throw tooOldError(runtime);
  // A release waits for one tool after another, and each needs the terminal's Ctrl-C and prompts.
  const staysInGroup = IS_WINDOWS || command === "release" || command === "publish";
  const child = spawn(node, [...program.args, ...args], {
    cwd: workingDirectory(command),
    env: { ...program.environment, ...process.env },
    // The IPC channel closes even if the launcher is killed, which tells the command to exit.
    stdio: ["inherit", "inherit", "inherit", ...(Object.hasOwn(bundledSources, command) ? ["ipc"] : [])],
    // In its own process group, the child gets each signal only once, through the launcher. On
    // Windows it gets Ctrl-C from the shared console, and kill() would end it abruptly.
    detached: !staysInGroup,
  });
  const passedAtMs = new Map();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"]) {
    process.on(signal, () => {
      const nowMs = performance.now();
      if (nowMs - (passedAtMs.get(signal) ?? -Infinity) < REPEATED_SIGNAL_MS) return;
      passedAtMs.set(signal, nowMs);
      if (!IS_WINDOWS) child.kill(signal);
    });
  }
  child.on("error", (error) => exitWithError(new LaunchError(`cannot run ${node}: ${error.message}`)));
  child.on("exit", (code, signal) => process.exit(code ?? 128 + constants.signals[signal]));
}

function main(command, args) {
  if (command === undefined || !Object.hasOwn(ENTRIES, command)) {
    log(`usage: node scripts/launch.mjs ${Object.keys(ENTRIES).join("|")} [arguments]\n`);
    process.exit(2);
  }
  if (Number.parseInt(process.versions.node, 10) < 20)
    throw new LaunchError(`Node ${process.versions.node} is too old; use 20 or newer`);
  const wanted = fingerprint();
  const runtime = installedRuntime(wanted) ?? underLock(() => installedRuntime(wanted) ?? install(wanted));
  const [script] = ENTRIES[command];
  if (!existsSync(join(ROOT, script))) throw new LaunchError(`${script} is not in this clone`);
  runCommand(runtime, command, args);
}

function exitWithError(error) {
  if (!(error instanceof LaunchError)) throw error;
  log(`varve: ${error.message}\n`);
  process.exit(1);
}

try {
  const [command, ...args] = process.argv.slice(2);
  main(command, args);
} catch (error) {
  exitWithError(error);
}
