// Runs ElasticMQ, an SQS server that keeps its messages in memory, on loopback. Maven fetches it once.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "./free-port.ts";
import { fetchJars, quickStart } from "./kafka/jvm.ts";
import type { Peer } from "./peer-servers.ts";
import { Subprocess } from "./subprocess.ts";

const startMsMax = 120_000;

/** @throws if it does not start. */
export async function startElasticMq(jvmOptions: readonly string[] = quickStart): Promise<Peer> {
  const jars = await fetchJars(readFileSync(join(import.meta.dirname, "elasticmq.pom.xml")));
  const port = await freePort();
  const settings = {
    "node-address.host": "127.0.0.1",
    "node-address.port": port,
    "rest-sqs.bind-hostname": "127.0.0.1",
    "rest-sqs.bind-port": port,
    "rest-stats.enabled": false,
    "aws.region": "us-east-1",
  };
  const server = new Subprocess("java", [
    ...jvmOptions,
    ...Object.entries(settings).map(([name, value]) => `-D${name}=${value}`),
    "-cp",
    join(jars, "*"),
    "org.elasticmq.server.Main",
  ]);
  const kill = () => void server.child.kill("SIGKILL");
  process.once("exit", kill);
  const stop = async () => {
    process.off("exit", kill);
    await server.stop("SIGKILL");
  };
  const address = `127.0.0.1:${port}`;
  const isServing = () =>
    fetch(`http://${address}/?Action=ListQueues`).then(
      ({ ok }) => ok,
      () => false,
    );
  for (const deadline = Date.now() + startMsMax; server.isRunning && Date.now() < deadline; await sleep(200))
    if (await isServing()) return { address, port, pid: server.child.pid!, stop, [Symbol.asyncDispose]: stop };
  await stop();
  throw new Error(`ElasticMQ did not start:\n${server.stdout}${server.stderr}`);
}
