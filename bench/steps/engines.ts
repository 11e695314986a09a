// Three engines of durable steps behind one interface: Varve, DBOS on PostgreSQL, and Restate. All fsync each step.

import { once } from "node:events";
import { createServer } from "node:http2";
import { createRequire } from "node:module";
import { join } from "node:path";
import type { Varve } from "@varve/client";
import { freePort } from "../../test/peers/free-port.ts";
import { Subprocess } from "../../test/peers/subprocess.ts";
import { PostgresServer } from "../../test/support/processes/postgres.ts";
import { Project, root } from "../../test/system/published/project.ts";
import { createRunDirectory } from "../run-directory.ts";
import { until } from "../versus/polling.ts";
import peers from "./package.json" with { type: "json" };
import { type Engine, handleJob, type JobInput, type Step } from "./step-job.ts";

/** The most jobs that a row runs at once. */
export const concurrency = 64;

const peerPackages = Object.entries(peers.dependencies).map(([name, version]) => `${name}@${version}`);

/** Installs the peers outside the workspace's dependencies. @returns the `require` that finds them. */
async function installPeers(): Promise<NodeJS.Require> {
  const project = new Project(join(root, "node_modules/.cache/step-peers"));
  // A dependency of Restate's server has an install script that reports usage.
  await project.install("--ignore-scripts", "--save-exact", ...peerPackages);
  return createRequire(project.path("package.json"));
}

export async function varveEngine(varve: Varve): Promise<Engine> {
  const queue = varve.queue("steps", { steps: true });
  await queue
    .work({ job: (job) => handleJob(job.data as JobInput, (name, run) => job.step(name, run)) }, { concurrency })
    .ready();
  return async (input) => (await queue.add("job", input)).result();
}

export async function peerEngines(
  resources: AsyncDisposableStack,
  directory: string,
): Promise<{ readonly dbos: Engine; readonly restate: Engine }> {
  const require = await installPeers();
  return { dbos: await dbosEngine(resources, require), restate: await restateEngine(resources, require, directory) };
}

/** Calls the workflow directly, since DBOS polls its queues. DBOS 5 has no admin server, and listens on no port. */
async function dbosEngine(resources: AsyncDisposableStack, require: NodeJS.Require): Promise<Engine> {
  const { DBOS } = require("@dbos-inc/dbos-sdk");
  const { url } = resources.use(await PostgresServer.start({ hasFsync: true }));
  const step: Step = (name, run) => DBOS.runStep(run, { name });
  const workflow = DBOS.registerWorkflow((input: JobInput) => handleJob(input, step), { name: "job" });
  DBOS.setConfig({
    name: "bench",
    systemDatabaseUrl: url,
    // A connection for each job, so that all can share a group commit, and one for notifications.
    systemDatabasePoolSize: concurrency + 1,
    enableOTLP: false,
    tracingEnabled: false,
    logLevel: "error",
  });
  resources.defer(() => DBOS.shutdown({ deregister: true }));
  await DBOS.launch();
  return workflow;
}

/** One server with its default settings, which calls a service in this process over HTTP/2. */
async function restateEngine(
  resources: AsyncDisposableStack,
  require: NodeJS.Require,
  directory: string,
): Promise<Engine> {
  const loopback = async () => `127.0.0.1:${await freePort()}`;
  const [fabric, ingress, admin, endpointPort] = await Promise.all([loopback(), loopback(), loopback(), freePort()]);

  // The SDK reads this as it loads, and would otherwise log each invocation.
  process.env.RESTATE_LOGGING = "ERROR";
  const { createEndpointHandler, service } = require("@restatedev/restate-sdk");
  const job = (context: { run: Step }, input: JobInput) => handleJob(input, (name, run) => context.run(name, run));
  const endpoint = createServer(createEndpointHandler({ services: [service({ name: "steps", handlers: { job } })] }));
  await once(resources.use(endpoint).listen(endpointPort, "127.0.0.1"), "listening");

  const program = require.resolve(`@restatedev/restate-server-${process.platform}-${process.arch}/bin/restate-server`);
  const server = new Subprocess(program, ["--no-logo"], {
    RESTATE_BASE_DIR: resources.use(createRunDirectory(directory)).path,
    RESTATE_LISTEN_MODE: "tcp",
    RESTATE_BIND_IP: "127.0.0.1",
    RESTATE_ADVERTISED_HOST: "127.0.0.1",
    RESTATE_BIND_ADDRESS: fabric,
    RESTATE_ADVERTISED_ADDRESS: `http://${fabric}`,
    RESTATE_INGRESS__BIND_ADDRESS: ingress,
    RESTATE_ADMIN__BIND_ADDRESS: admin,
    RESTATE_DISABLE_TELEMETRY: "true",
    RESTATE_LOG_FILTER: "warn",
  });
  resources.use(server);
  await until(
    "Restate",
    () => !server.isRunning || post(`${admin}/deployments`, { uri: `http://127.0.0.1:${endpointPort}` }),
    {
      intervalMs: 250,
    },
  );
  if (!server.isRunning) throw new Error(`Restate did not start:\n${server.stdout}${server.stderr}`);
  const engine: Engine = (input) => post(`${ingress}/steps/job`, input);
  await until("Restate's ingress", () => engine({ id: -1, steps: 0 }));
  return engine;
}

async function post(target: string, body: unknown): Promise<unknown> {
  const headers = { "content-type": "application/json" };
  const response = await fetch(`http://${target}`, { method: "POST", headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`Restate responded with ${response.status}: ${await response.text()}`);
  return response.json();
}
