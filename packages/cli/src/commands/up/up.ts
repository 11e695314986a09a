// `varve up`: runs a local cluster with one process per node, in the foreground or detached.

import process from "node:process";
import { LocalCluster, Startup } from "@varve/local-cluster";
import { anySignal } from "@varve/runtime";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { CommandError } from "../../failures/failure.ts";
import { shellWord } from "../../terminal/shell-word.ts";
import { startInBackground, withLogSizeLimit } from "./background.ts";
import { dataDirFlags, type upFlags } from "./local-cluster-flags.ts";
import { isPasswordStale, openSecurity } from "./local-security.ts";
import { NodeLines } from "./node-lines.ts";
import { parsePortChoice } from "./port-choice.ts";
import { parseProtocolChoice } from "./protocol-choice.ts";
import { type ClusterReport, reachingFlags, reportOf, reportText } from "./report.ts";

type Flags = typeof formatFlags & typeof dataDirFlags & typeof upFlags;

/** How long a local node may take to stop before it is killed. */
const stopMsMax = 60_000;
/** How long nodes wait for in-flight requests after Ctrl-C, unless VARVE_SHUTDOWN_GRACE_MS is set. */
const shutdownGrace = "5s";

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, say } = invocation;
  const folder = flags["data-dir"];
  const kafkaPort = parsePortChoice("kafka", flags["kafka-port"]);
  const gatewayPort = parsePortChoice("gateway", flags["gateway-port"]);
  const protocols = flags.enable === undefined ? undefined : parseProtocolChoice(flags.enable);
  const routes = flags.route === undefined ? undefined : (await import("./routes.ts")).parseRoutes(flags.route);
  const dataDirFlag = folder === dataDirFlags["data-dir"].default ? "" : ` --data-dir ${shellWord(folder)}`;
  // Unlike the invocation's environment, this has the variables that the printed commands will read.
  const environment = new Map(Object.entries(process.env as Record<string, string>));
  const printReport = (report: ClusterReport, footer: string) => {
    if (flags.format === "json") output.json(report);
    else {
      for (const warning of report.security?.warnings ?? []) say(`varve: warning: ${warning}`);
      output.print(reportText(report, environment, footer));
    }
    return output.flush();
  };
  if (flags.detach) {
    await printReport(
      await startInBackground(folder, say, invocation.signal),
      `\`varve down${dataDirFlag}\` stops it, and \`varve up${dataDirFlag}\` restarts it with the same data.`,
    );
    return 0;
  }

  const isTerminal = process.stderr.isTTY === true;
  let lines: NodeLines | undefined;
  const startup = new Startup();
  const cluster = await LocalCluster.open({
    folder,
    brokers: flags.nodes,
    areRolesApart: flags["roles-apart"],
    port: flags.port,
    kafkaPort,
    gatewayPort,
    protocols,
    routes,
    isSecure: flags.secure,
    isTiered: flags.tiered,
    openSecurity,
    program: {
      file: process.execPath,
      args: [...process.execArgv, process.argv[1]!],
      environment: { VARVE_SHUTDOWN_GRACE_MS: shutdownGrace, ...(process.env as Record<string, string>) },
    },
    isPretty: isTerminal,
    tell: (nodeId, event) => {
      startup.observe(nodeId, event);
      lines?.tell(nodeId, event);
    },
    say,
  });
  const { supervisor, layout } = cluster;
  const signal = anySignal([invocation.signal, cluster.stopRequested]);
  lines = new NodeLines(
    layout,
    isTerminal && process.env.NO_COLOR === undefined,
    withLogSizeLimit(folder, say),
    isTerminal,
  );
  // Leave no node running after a second Ctrl-C or a crash.
  process.once("exit", () => supervisor.killAll());
  try {
    supervisor.start();
    await startup.wait(cluster, signal);
    await printReport(
      await checkedReport(cluster, environment, signal),
      `Ctrl-C stops it, and \`varve up${dataDirFlag}\` restarts it with the same data.`,
    );
    await supervisor.until((states) => states.every(({ kind }) => kind === "down"), signal);
  } catch (error) {
    if (!signal.aborted) throw error;
    say(`varve: stopping the nodes; press Ctrl-C again to kill them`);
  } finally {
    await cluster.stop(stopMsMax);
  }
  if (!signal.aborted)
    throw new CommandError("failed", "every node is down; see their output above, then run `varve up` again");
  say("varve: stopped; everything is synced");
  return 0;
}

/** Builds the report of `varve up`, and warns if the printed settings with the admin's password would not work. */
async function checkedReport(
  cluster: LocalCluster,
  environment: ReadonlyMap<string, string>,
  signal: AbortSignal,
): Promise<ClusterReport> {
  const { folder, layout, supervisor, security, bootstrap } = cluster;
  const report = reportOf(folder, layout, supervisor);
  if (security === undefined) return report;
  if (!(await isPasswordStale(security, bootstrap, signal))) return { ...report, security };
  const { user, passwordFile, warnings } = security;
  const fix = `varve user passwd ${user} --new-password-file ${shellWord(passwordFile)}${reachingFlags(cluster, environment)}`;
  const warning = `the cluster rejects the password in ${passwordFile}; to restore it, run \`${fix}\``;
  return { ...report, security: { ...security, warnings: [...warnings, warning] } };
}
