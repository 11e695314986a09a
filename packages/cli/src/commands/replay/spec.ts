// Turns the flags of the replay commands into the library's options.

import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { Handler, ReplaySpec, ReplayTarget } from "@varve/replay";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { rejectDirectory } from "../../failures/failure.ts";
import { printable } from "../../terminal/table.ts";
import { type PlanFlags, type ReplayFlags, selectionFlags, type stateFlags } from "./flags.ts";
import { readPlan } from "./plan-file.ts";
import { selectionOf } from "./selection.ts";

export function stateDirectoryOf({ flags, environment }: Invocation<typeof stateFlags>): string {
  return (
    flags["state-dir"] ??
    join(environment.get("XDG_STATE_HOME") || join(homedir(), ".local", "state"), "varve", "replay")
  );
}

/** The flags that choose a replay's records. If one is given beside --plan, all must be as they were for the plan. */
const choosingFlags = [...Object.keys(selectionFlags), "isolation"].filter(
  (name) => name !== "timeout" && name !== "skip-expired",
);

/** Returns what names a replay apart from its target: the selection of the flags or of --plan, and the state directory. */
export async function sourceSpecOf(invocation: Invocation<ReplayFlags>): Promise<Omit<ReplaySpec, "to">> {
  const { flags, sources, signal } = invocation;
  const given = selectionOf(invocation);
  const stateDirectory = stateDirectoryOf(invocation);
  if (flags.plan === undefined) return { ...given, stateDirectory };
  const plan = await readPlan(flags.plan, signal);
  const selection = choosingFlags.some((name) => sources.has(name)) ? given : plan.selection;
  const skipExpired = given.skipExpired || plan.selection.skipExpired === true;
  return { ...selection, topic: given.topic, skipExpired, plan, stateDirectory };
}

export async function specOf(invocation: Invocation<PlanFlags>): Promise<ReplaySpec> {
  const { rate, speed, restart } = invocation.flags;
  return {
    ...(await sourceSpecOf(invocation)),
    rate: rate === undefined ? undefined : parseRate(rate),
    speed: speed === "max" ? undefined : parseSpeed(speed),
    restart,
    to: await targetOf(invocation),
  };
}

function parseRate(text: string): number {
  const [, digits, thousands] = /^([\d.]+)(k)?(?:\/s)?$/i.exec(text) ?? [];
  const rate = Number(digits) * (thousands === undefined ? 1 : 1000);
  if (rate > 0) return rate;
  throw new UsageError([`--rate is a number of records per second above 0, such as 500 or 5k/s, not "${text}"`]);
}

function parseSpeed(text: string): number {
  const speed = Number(text.replace(/[x×]$/i, ""));
  if (speed > 0) return speed;
  throw new UsageError([`--speed is max or a factor above 0, such as 1x, 10x or 0.5x, not "${text}"`]);
}

async function targetOf({ flags, output }: Invocation<PlanFlags>): Promise<ReplayTarget> {
  const { "to-topic": topic, "to-file": file, "to-url": url, "to-handler": module, "to-group": group } = flags;
  if ([topic, group, file, url, module, flags["to-stdout"]].filter(Boolean).length !== 1) {
    throw new UsageError([
      "give exactly one of --to-topic, --to-group, --to-file, --to-stdout, --to-url and --to-handler",
    ]);
  }
  if (!url && flags["skip-rejected"] !== undefined) throw new UsageError(["--skip-rejected needs --to-url"]);
  if (!group && flags["new-keys"]) throw new UsageError(["--new-keys needs --to-group"]);
  if (group) return { group, newKeys: flags["new-keys"] };
  if (topic) return { topic, compression: flags.compression };
  if (file && file !== "-") return { file, overwrite: flags.overwrite };
  if (module) return { name: resolve(module), handler: await loadHandler(module) };
  if (url) {
    const headers = Object.fromEntries(flags["http-header"].map(parseHeader));
    const { "http-attempts": attempts, "http-timeout": timeoutMs, "http-concurrency": concurrency } = flags;
    return { url, headers, attempts, timeoutMs, concurrency, skipRejected: flags["skip-rejected"] };
  }
  return {
    output(lines) {
      output.write(lines);
      return output.flush();
    },
  };
}

/** Warns of each header name that --http-header gives more than once, since only one of the values is sent. */
export function warnOfRepeatedHeaders({ flags, say }: Invocation<PlanFlags>): void {
  if (!flags["to-url"]) return;
  const names = [...new Set(flags["http-header"])].map((text) => parseHeader(text)[0].toLowerCase());
  for (const name of new Set(names.filter((each, at) => names.indexOf(each) < at))) {
    const warning = `--http-header repeats ${printable(name)}, and only one value is sent; join the values with commas`;
    say(flags.format === "json" ? JSON.stringify({ warnings: [warning] }) : `varve: warning: ${warning}`);
  }
}

function parseHeader(text: string): [string, string] {
  const colon = text.indexOf(":");
  if (colon < 1) throw new UsageError(['--http-header takes "name: value"']);
  return [text.slice(0, colon), text.slice(colon + 1).trim()];
}

async function loadHandler(path: string): Promise<Handler> {
  await rejectDirectory(path);
  const module: { readonly default?: unknown } = await import(pathToFileURL(path).href).catch((error: unknown) => {
    throw new UsageError([`cannot load ${path}: ${String(error)}`]);
  });
  if (typeof module.default !== "function") throw new UsageError([`the default export of ${path} must be a function`]);
  return module.default as Handler;
}
