// Runs Apache Pulsar standalone on loopback, in a temporary directory, for tests and benchmarks. Maven fetches it once.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "../free-port.ts";
import { fetchJars, formatProperties, type Properties, quickStart } from "../kafka/jvm.ts";
import type { Peer } from "../peer-servers.ts";
import { Subprocess } from "../subprocess.ts";

export interface Pulsar extends Peer {
  /** Of its admin REST API. */
  readonly adminUrl: string;
}

const startMsMax = 240_000;
/** Netty and BookKeeper use these internals. */
const opened = ["java.io", "java.nio", "java.lang", "sun.nio.ch", "sun.net", "jdk.internal.misc", "java.util.zip"];

export async function pulsarClassPath(part: "client" | "broker"): Promise<string> {
  return join(await fetchJars(readFileSync(join(import.meta.dirname, `${part}-pom.xml`))), "*");
}

/**
 * Its one bookie syncs the journal before each ack.
 * @param settings of broker.conf and bookkeeper.conf.
 * @throws if it does not start.
 */
export async function startPulsar(
  jvmOptions: readonly string[] = quickStart,
  settings: Properties = {},
): Promise<Pulsar> {
  const classPath = await pulsarClassPath("broker");
  const [port, adminPort, bookiePort] = [await freePort(), await freePort(), await freePort()];
  const directory = mkdtempSync(join(tmpdir(), "varve-pulsar-"));
  const configFile = join(directory, "standalone.conf");
  const config = {
    clusterName: "standalone",
    brokerServicePort: port,
    webServicePort: adminPort,
    bindAddress: "127.0.0.1",
    advertisedAddress: "127.0.0.1",
    listeningInterface: "lo",
    allowLoopback: true,
    managedLedgerDefaultEnsembleSize: 1,
    managedLedgerDefaultWriteQuorum: 1,
    managedLedgerDefaultAckQuorum: 1,
    nettyMaxFrameSizeBytes: 5_253_120,
    journalSyncData: true,
    diskUsageThreshold: 0.999,
    diskUsageWarnThreshold: 0.998,
    loadBalancerEnabled: false,
    ...settings,
  };
  writeFileSync(configFile, formatProperties(config));
  const broker = new Subprocess("java", [
    ...jvmOptions,
    ...opened.map((name) => `--add-opens=java.base/${name}=ALL-UNNAMED`),
    "-Djava.net.preferIPv4Stack=true",
    ...["-cp", classPath, "org.apache.pulsar.PulsarStandaloneStarter", "--config", configFile],
    ...["--no-functions-worker", "--no-stream-storage", "--advertised-address", "127.0.0.1"],
    ...["--metadata-dir", join(directory, "metadata"), "--bookkeeper-dir", join(directory, "bookie")],
    ...["--bookkeeper-port", String(bookiePort)],
  ]);
  const kill = () => void broker.child.kill("SIGKILL");
  process.once("exit", kill);
  const stop = async () => {
    process.off("exit", kill);
    await broker.stop("SIGKILL");
    rmSync(directory, { recursive: true, force: true });
  };
  const adminUrl = `http://127.0.0.1:${adminPort}/admin/v2`;
  const hasNamespace = async () =>
    (await (await fetch(`${adminUrl}/namespaces/public`)).text()).includes("public/default");
  for (const deadline = Date.now() + startMsMax; broker.isRunning && Date.now() < deadline; await sleep(500)) {
    if (await hasNamespace().catch(() => false))
      return {
        address: `127.0.0.1:${port}`,
        port,
        adminUrl,
        pid: broker.child.pid!,
        stop,
        [Symbol.asyncDispose]: stop,
      };
  }
  await stop();
  throw new Error(`Pulsar did not start:\n${broker.stdout.slice(-4_000)}${broker.stderr.slice(-4_000)}`);
}
