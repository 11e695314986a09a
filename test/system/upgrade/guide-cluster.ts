// Runs the shell commands of docs/production.md and docs/reference/backup.md against three local nodes.
// Only addresses, paths and `systemctl` differ from a real deployment: node N is 127.0.0.N, and `ssh` runs
// its command locally with the node's paths below a temporary directory.

import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bareEnvironment, varve as currentCli } from "../../support/processes/server-process.ts";
import { freeAddresses, VersionedNode } from "../../support/processes/versioned-node.ts";

const root = join(import.meta.dirname, "../../..");
const guides = ["docs/production.md", "docs/reference/backup.md"];
const guidePorts = [7070, 7071, 9092, 9644] as const;
const nodePaths = /\/(?:etc|var\/lib)\/varve\b/g;
const finished = "guide section finished";

export const nodeIds = [1, 2, 3];

/** The `sh` blocks between a heading and the next one. @throws if there are none. */
function commandsUnder(heading: string): string {
  const sections = guides.flatMap((page) => readFileSync(join(root, page), "utf8").split(/^##+ /m));
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? "";
  const blocks = [...section.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block]) => block);
  if (blocks.length === 0) throw new Error(`${guides.join(" and ")} have no commands under "${heading}"`);
  return blocks.join("");
}

export class GuideCluster {
  /** The admin's working directory. */
  readonly directory = mkdtempSync(join(tmpdir(), "varve-guide-"));
  /** The script that `systemctl start` runs. */
  installed = currentCli;
  readonly #ports: ReadonlyMap<number, string>;
  readonly #nodes = new Map<number, VersionedNode>();
  readonly #systemd = createServer((socket) => void this.#serveSystemctl(socket));
  readonly #shell: ChildProcessWithoutNullStreams;
  #output = "";
  #isClosed = false;

  private constructor(ports: ReadonlyMap<number, string>) {
    this.#ports = ports;
    const env = { ...bareEnvironment(), XDG_CONFIG_HOME: this.directory };
    // In its own process group, so that its children can be ended with it.
    this.#shell = spawn("bash", ["-e", "-o", "pipefail"], { cwd: this.directory, env, detached: true });
    for (const stream of [this.#shell.stdout, this.#shell.stderr]) stream.on("data", (text) => (this.#output += text));
  }

  /** Leaves the nodes as "Preparing the nodes" does, and runs "Shell setup". */
  static async prepare(): Promise<GuideCluster> {
    const free = await freeAddresses(guidePorts.length);
    const cluster = new GuideCluster(new Map(guidePorts.map((port, at) => [port, free[at]!.split(":")[1]!])));
    await cluster.#prepare();
    return cluster;
  }

  address(nodeId: number, port: (typeof guidePorts)[number]): string {
    return this.#withLocalAddresses(`10.0.0.${nodeId}:${port}`);
  }

  get bootstrap(): string {
    return nodeIds.map((nodeId) => this.address(nodeId, 7070)).join(",");
  }

  /** The local path of a file on a node. */
  path(nodeId: number, path: string): string {
    return join(this.directory, `node-${nodeId}`, path);
  }

  /** The contents of a file that the guide's commands wrote on the admin machine. */
  read(name: string): string {
    return readFileSync(join(this.directory, name), "utf8").trim();
  }

  /** Runs the commands under a heading of the guide. */
  follow(heading: string): Promise<string> {
    return this.run(commandsUnder(heading));
  }

  /** Runs commands in the admin's shell. @returns their output. @throws with the output if one fails. */
  async run(commands: string): Promise<string> {
    writeFileSync(join(this.directory, "commands.sh"), this.#withLocalAddresses(commands));
    this.#output = "";
    this.#shell.stdin.write(`source ./commands.sh </dev/null; echo ${finished}\n`);
    const { promise, resolve, reject } = Promise.withResolvers<string>();
    const check = () => this.#output.includes(finished) && resolve(this.#output);
    const fail = () => reject(new Error(`these commands failed:\n${commands}\n${this.#output}`));
    this.#shell.once("close", fail).stdout.on("data", check);
    return await promise.finally(() => this.#shell.off("close", fail).stdout.off("data", check));
  }

  /** What the running commands have printed, to explain a timeout. */
  get output(): string {
    return this.#output;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#endShell();
    this.#systemd.close();
    await Promise.all([...this.#nodes.values()].map((node) => node.stop("SIGKILL")));
    rmSync(this.directory, { recursive: true, force: true });
  }

  async #prepare(): Promise<void> {
    for (const nodeId of nodeIds) {
      for (const path of ["/etc/varve", "/var/lib/varve"]) mkdirSync(this.path(nodeId, path), { recursive: true });
      const flags = { config: this.path(nodeId, "local.yaml"), "http-listener": this.address(nodeId, 9644) };
      this.#nodes.set(nodeId, new VersionedNode(flags));
    }
    mkdirSync(join(this.directory, "deploy"));
    const sample = readFileSync(join(root, "deploy/varve.yaml"), "utf8");
    // The nodes share this machine's cores.
    const settings = this.#withLocalAddresses(sample).replace("brokers: auto", "brokers: 1");
    writeFileSync(join(this.directory, "deploy/varve.yaml"), settings);
    await once(this.#systemd.listen(0, "127.0.0.1"), "listening");
    const { port } = this.#systemd.address() as AddressInfo;
    await this.run(`
      varve() { '${process.execPath}' '${currentCli}' "$@"; }
      systemctl() ( exec 3<>/dev/tcp/127.0.0.1/${port} && echo "$1 $node" >&3 && read -r -u 3 )
      ssh() (
        node=\${1##*.} home='${this.directory}'/node-$node
        command=\${2//\\/etc\\/varve/$home/etc/varve}
        eval "\${command//\\/var\\/lib\\/varve/$home/var/lib/varve}"
      )`);
    await this.follow("Shell setup");
  }

  /** Like systemd with Type=exec, a start does not wait until the node serves. */
  async #serveSystemctl(socket: Socket): Promise<void> {
    socket.on("error", () => socket.destroy());
    const [verb, id] = String(await once(socket, "data"))
      .trim()
      .split(" ");
    const nodeId = Number(id);
    const node = this.#nodes.get(nodeId)!;
    if (verb !== "start") await node.stop("SIGTERM");
    if (verb !== "stop" && !this.#isClosed) {
      const settings = readFileSync(this.path(nodeId, "/etc/varve/varve.yaml"), "utf8");
      const local = this.#withLocalAddresses(settings).replaceAll(nodePaths, (path) => this.path(nodeId, path));
      writeFileSync(this.path(nodeId, "local.yaml"), local);
      node.start(this.installed).catch((error: Error) => {
        this.#output += `node ${nodeId} did not start: ${error.message}`;
        this.#endShell();
      });
    }
    socket.end("done\n");
  }

  #endShell(): void {
    if (this.#shell.exitCode === null && this.#shell.signalCode === null) process.kill(-this.#shell.pid!, "SIGKILL");
  }

  #withLocalAddresses(text: string): string {
    return text.replaceAll(/10\.0\.0\.(\d|\$id)(?::(\d+))?/g, (_, host: string, port: string | undefined) =>
      port === undefined ? `127.0.0.${host}` : `127.0.0.${host}:${this.#ports.get(Number(port))}`,
    );
  }
}
