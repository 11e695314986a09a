// `varve up`: runs a local cluster with one process per node, in the foreground or detached.

import process from "node:process";
import type { Invocation } from "../definition/command.ts";
import { connectionFlags, dataDirFlags, type formatFlags, type upFlags } from "../definition/flag-tables.ts";
import { startInBackground, withLogSizeLimit } from "../local-cluster/background.ts";
import { parseKafkaPort } from "../local-cluster/kafka-ports.ts";
import { LocalCluster } from "../local-cluster/local-cluster.ts";
import { NodeLines } from "../local-cluster/node-lines.ts";
import { reportOf, reportText } from "../local-cluster/report.ts";
import { Startup } from "../local-cluster/startup.ts";
import { CommandError } from "../process/failure.ts";

type Flags = typeof formatFlags & typeof dataDirFlags & typeof upFlags;

/** A node that takes longer to stop is killed. */
const stopMsMax = 60_000;
/** How long nodes wait for in-flight requests after Ctrl-C, unless VARVE_SHUTDOWN_GRACE_MS is set. */
const shutdownGrace = "5s";

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const folder = flags["data-dir"];
  const kafkaPort = parseKafkaPort(flags["kafka-port"]);
  const dataDirFlag = folder === dataDirFlags["data-dir"].default ? "" : ` --data-dir ${folder}`;
  const printReport = (report: Parameters<typeof reportText>[0], footer: string) => {
    if (flags.format === "json") output.json(report);
    else output.print(reportText(report, connectionFlags.bootstrap.default, footer));
    return output.flush();
  };
  if (flags.detach) {
    await printReport(
      await startInBackground(folder, say, signal),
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
  lines = new NodeLines(layout, isTerminal && process.env.NO_COLOR === undefined, withLogSizeLimit(folder, say), isTerminal);
  // Leave no node running after a second Ctrl-C or a crash.
  process.once("exit", () => supervisor.killAll());
  try {
    supervisor.start();
    await startup.wait(cluster, signal);
    await printReport(
      reportOf(folder, layout, supervisor),
      `Ctrl-C stops it, and \`varve up${dataDirFlag}\` restarts it with the same data.`,
    );
    await supervisor.until((states) => states.every(({ kind }) => kind === "down"), signal);
  } catch (error) {
    if (!signal.aborted) throw error;
    say(`varve: stopping the nodes; press Ctrl-C again to kill them`);
  } finally {
    await cluster.stop(stopMsMax);
  }
  if (!signal.aborted) throw new CommandError("failed", "every node is down; see their output above, then run `varve up` again");
  say("varve: stopped; everything is synced");
  return 0;
}
