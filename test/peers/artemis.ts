// Runs Apache ActiveMQ Artemis on loopback, in a temporary directory, for tests and benchmarks. Maven fetches it once.

import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "./free-port.ts";
import type { Peer } from "./peer-servers.ts";
import { Subprocess } from "./subprocess.ts";

export const artemisVersion = "2.40.0";
const cache = join(import.meta.dirname, "../../node_modules/.cache/artemis");
const home = join(cache, `apache-artemis-${artemisVersion}`);
const startMsMax = 90_000;

/** Trades peak speed for a cheap start. Benchmarks must pass their own options. */
export const quickJvm: readonly string[] = [
  "-XX:TieredStopAtLevel=1",
  "-XX:+UseSerialGC",
  "-XX:-UsePerfData",
  "-Xmx768m",
];

/** Safe to call from several processes: the directory appears only when it is complete. @returns its path. */
export async function installArtemis(): Promise<string> {
  if (existsSync(home)) return home;
  mkdirSync(cache, { recursive: true });
  const staging = mkdtempSync(join(cache, "staging-"));
  try {
    const args = [
      "--batch-mode",
      "--quiet",
      "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy",
      `-Dartifact=org.apache.activemq:apache-artemis:${artemisVersion}:tar.gz:bin`,
      `-DoutputDirectory=${staging}`,
    ];
    await new Subprocess("mvn", args, { MAVEN_OPTS: quickJvm.join(" "), ...process.env }).output();
    const archive = join(staging, `apache-artemis-${artemisVersion}-bin.tar.gz`);
    await new Subprocess("tar", ["-xzf", archive, "-C", staging]).output();
    renameSync(join(staging, `apache-artemis-${artemisVersion}`), home);
  } catch (error) {
    if (!existsSync(home)) throw error;
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
  return home;
}

/** Artemis's jars, which include Qpid JMS with the `javax.jms` API. */
export async function qpidJmsClassPath(): Promise<string> {
  return join(await installArtemis(), "lib/*");
}

/**
 * It serves AMQP 1.0 and STOMP on one port without logins, and syncs its journal.
 * @param routingType of an address that a client does not describe. STOMP's topics need MULTICAST.
 * @throws if it does not start.
 */
export async function startArtemis(jvmOptions: readonly string[] = quickJvm, routingType = "ANYCAST"): Promise<Peer> {
  await installArtemis();
  const port = await freePort();
  const directory = mkdtempSync(join(tmpdir(), "varve-artemis-"));
  mkdirSync(join(directory, "etc"));
  writeFileSync(join(directory, "etc/broker.xml"), brokerXml(port, routingType));
  writeFileSync(
    join(directory, "etc/management.xml"),
    '<management-context xmlns="http://activemq.apache.org/schema"/>',
  );
  writeFileSync(
    join(directory, "etc/bootstrap.xml"),
    `<broker xmlns="http://activemq.apache.org/schema">
      <jaas-security domain="activemq"/>
      <server configuration="file:${directory}/etc/broker.xml"/>
    </broker>`,
  );
  const broker = new Subprocess("java", [
    ...jvmOptions,
    `-Dartemis.home=${home}`,
    `-Dartemis.instance=${directory}`,
    `-Djava.library.path=${join(home, "bin/lib/linux-x86_64")}`,
    "-cp",
    join(home, "lib/artemis-boot.jar"),
    "org.apache.activemq.artemis.boot.Artemis",
    "run",
  ]);
  const kill = () => void broker.child.kill("SIGKILL");
  process.once("exit", kill);
  const stop = async () => {
    process.off("exit", kill);
    await broker.stop("SIGKILL");
    rmSync(directory, { recursive: true, force: true });
  };
  for (const deadline = Date.now() + startMsMax; broker.isRunning && Date.now() < deadline; await sleep(200))
    if (await isListening(port))
      return { address: `127.0.0.1:${port}`, port, pid: broker.child.pid!, stop, [Symbol.asyncDispose]: stop };
  await stop();
  throw new Error(`Artemis did not start:\n${broker.stdout}${broker.stderr}`);
}

/** The acceptor's options are those of `artemis create`. */
function brokerXml(port: number, routingType: string): string {
  const options =
    "protocols=AMQP,STOMP;tcpSendBufferSize=1048576;tcpReceiveBufferSize=1048576;amqpCredits=1000;amqpLowCredits=300";
  return `<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
    <security-enabled>false</security-enabled>
    <jmx-management-enabled>false</jmx-management-enabled>
    <max-disk-usage>-1</max-disk-usage>
    <acceptors><acceptor name="main">tcp://127.0.0.1:${port}?${options}</acceptor></acceptors>
    <address-settings><address-setting match="#">
      <default-address-routing-type>${routingType}</default-address-routing-type>
      <default-queue-routing-type>${routingType}</default-queue-routing-type>
    </address-setting></address-settings>
  </core></configuration>`;
}

function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    socket.once("error", () => resolve(false));
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
  });
}
