// Runs RabbitMQ with its STOMP plugin on loopback, in a temporary directory, for tests and benchmarks.
// VARVE_TEST_RABBITMQ names an installation: `micromamba create -p DIRECTORY -c conda-forge rabbitmq-server=4.2.5`.

import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "./free-port.ts";
import { Subprocess } from "./subprocess.ts";

export interface RabbitMq extends AsyncDisposable {
  /** AMQP 0-9-1 and 1.0, for the user `guest` with the password `guest`. */
  readonly amqpPort: number;
  readonly stompPort: number;
  /** Of the Erlang VM. */
  readonly pid: number;
  /** Kills it and deletes its directory. */
  stop(): Promise<void>;
}

const startMsMax = 180_000;

/** @param moreConfig further lines of rabbitmq.conf. @throws if RabbitMQ is missing or does not start. */
export async function startRabbitMq(moreConfig: readonly string[] = []): Promise<RabbitMq> {
  const prefix = process.env.VARVE_TEST_RABBITMQ ?? "";
  // Unlike the script in `bin`, this one does not switch to the installation's directories.
  const program = join(prefix, "lib/rabbitmq/sbin/rabbitmq-server");
  if (prefix === "" || !existsSync(program))
    throw new Error("set VARVE_TEST_RABBITMQ to a directory in which conda-forge's rabbitmq-server is installed");
  const directory = mkdtempSync(join(tmpdir(), "varve-rabbitmq-"));
  const [amqpPort, stompPort] = [await freePort(), await freePort()];
  const config = [
    `listeners.tcp.1 = 127.0.0.1:${amqpPort}`,
    `stomp.listeners.tcp.1 = 127.0.0.1:${stompPort}`,
    "distribution.listener.interface = 127.0.0.1",
    "log.console = true",
    ...moreConfig,
  ];
  writeFileSync(join(directory, "rabbitmq.conf"), `${config.join("\n")}\n`);
  writeFileSync(join(directory, "plugins"), "[rabbitmq_stomp].\n");
  const env = {
    ...process.env,
    PATH: join(prefix, "bin") + delimiter + process.env.PATH,
    HOME: directory,
    ERL_EPMD_ADDRESS: "127.0.0.1",
    ERL_EPMD_PORT: String(await freePort()),
    // With this, the script becomes the VM instead of starting it, so that one signal ends both.
    RUNNING_UNDER_SYSTEMD: "true",
    RABBITMQ_NODENAME: "peer@localhost",
    RABBITMQ_DIST_PORT: String(await freePort()),
    RABBITMQ_CONFIG_FILE: join(directory, "rabbitmq.conf"),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(directory, "plugins"),
    RABBITMQ_MNESIA_BASE: join(directory, "data"),
    RABBITMQ_LOG_BASE: join(directory, "log"),
  };
  // Erlang would otherwise start a port mapper that outlives the server.
  const portMapper = new Subprocess(join(prefix, "bin/epmd"), [], env);
  const server = new Subprocess(program, [], env);
  const kill = () => {
    for (const { child } of [server, portMapper]) child.kill("SIGKILL");
  };
  process.once("exit", kill);
  const stop = async () => {
    process.off("exit", kill);
    kill();
    await Promise.all([server.exited, portMapper.exited]);
    rmSync(directory, { recursive: true, force: true });
  };
  for (let waitedMs = 0; !server.stdout.includes("Server startup complete"); waitedMs += 100) {
    if (!server.isRunning || waitedMs > startMsMax) {
      await stop();
      throw new Error(`RabbitMQ did not start:\n${server.stdout.slice(-4_000)}${server.stderr}`);
    }
    await sleep(100);
  }
  return { amqpPort, stompPort, pid: server.child.pid!, stop, [Symbol.asyncDispose]: stop };
}
