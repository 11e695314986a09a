// `varve up`: a cluster on this machine, a process for each node, until Ctrl-C; with --detach in the background, until `varve down`.

import process from "node:process";
import type { Invocation } from "../command.ts";
import { CommandError } from "../failure.ts";
import { bootstrapFlags, dataDirFlags, type formatFlags, type upFlags } from "../flag-tables.ts";
import { sayWithinBounds, startInBackground } from "../local-cluster/background.ts";
import { LocalCluster } from "../local-cluster/local-cluster.ts";
import { NodeLines } from "../local-cluster/node-lines.ts";
import { reportOf, reportText } from "../local-cluster/report.ts";
import { Startup } from "../local-cluster/startup.ts";

type Flags = typeof formatFlags & typeof dataDirFlags & typeof upFlags;

/** A node that has not ended by then is killed. */
const stopMsMax = 60_000;
/** What a node gives to requests in flight when a person has pressed Ctrl-C; VARVE_SHUTDOWN_GRACE_MS counts before it. */
const shutdownGrace = "5s";

export async function run(invocation: Invocation<Flags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const folder = flags["data-dir"];
  const where = folder === dataDirFlags["data-dir"].default ? "" : ` --data-dir ${folder}`;
  const tell = (report: Parameters<typeof reportText>[0], ending: string) => {
    if (flags.format === "json") output.json(report);
    else output.print(reportText(report, bootstrapFlags.bootstrap.default, ending));
    return output.flush();
  };
  if (flags.detach) {
    await tell(
      await startInBackground(folder, say, signal),
      `\`varve down${where}\` ends it, and \`varve up${where}\` goes on with the data.`,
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
  lines = new NodeLines(layout, isTerminal && process.env.NO_COLOR === undefined, sayWithinBounds(folder, say));
  // A second Ctrl-C ends this process at once, and a fault of it may: no node stays behind.
  process.once("exit", () => supervisor.killAll());
  try {
    supervisor.start();
    await startup.wait(cluster, signal);
    await tell(reportOf(folder, layout, supervisor), `Ctrl-C ends it, and \`varve up${where}\` goes on with the data.`);
    await supervisor.until((states) => states.every(({ kind }) => kind === "down"), signal);
  } catch (error) {
    if (!signal.aborted) throw error;
    say(`varve: stopping the nodes; again, and they are killed`);
  } finally {
    await cluster.stop(stopMsMax);
  }
  if (!signal.aborted) throw new CommandError("failed", "every node is down; what each said is above, and `varve up` tries again");
  say("varve: stopped; everything is synced");
  return 0;
}
