// The three nodes whose data is frozen, and the archive that holds their directories.

import { execFile, execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { constants, zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { bareEnvironment } from "../../../support/processes/server-process.ts";
import { type Flags, freeAddresses, VersionedNode } from "../../../support/processes/versioned-node.ts";

const fixtures = join(import.meta.dirname, "../../../support/fixtures/releases");
/** The metadata keeps the nodes' addresses. No test listens on this one, so a thawed node reaches no other test. */
export const frozenHost = "127.0.77.1";
const admin = { username: "admin", password: "the password of admin" };
const gateways = ["mqtt", "amqp", "sqs", "pubsub", "pulsar"] as const;
type Listeners = Record<"client" | "cluster" | (typeof gateways)[number], string>;

/** What a release had acknowledged when it was killed. */
export interface Acknowledged {
  readonly killedAtMs: number;
  /** By the feature's name. */
  readonly state: Record<string, unknown>;
}

/** Small internal topics keep the archive small. Only the levels that know a setting get it. */
function flagsAt(level: number, passwordFile: string): Flags {
  return {
    "journal-file-bytes": 1_048_576,
    "log-retention-check-interval-ms": 500,
    ...(level >= 4 && {
      // The gateways' clients need no login, and users and ACLs can still be stored.
      "access-control": "permissive",
      "super-users": `User:${admin.username}`,
      "super-user-password-file": passwordFile,
      "log-cleaner-backoff-ms": 500,
      "offsets-topic-num-partitions": 2,
      "transaction-state-log-num-partitions": 2,
      "share-coordinator-state-topic-num-partitions": 2,
    }),
    ...(level >= 5 && { "catalog-topic-num-partitions": 2 }),
    ...(level >= 6 && { "mirror-allowed-hosts": frozenHost }),
  };
}

export class FrozenCluster {
  /** Holds the nodes' directories, the object stores and the programs' own files. All of it is archived. */
  readonly directory: string;
  readonly listeners: readonly Listeners[];
  /** The super user's login, if the release has users. */
  readonly auth: typeof admin | undefined;
  readonly nodes: readonly VersionedNode[];

  private constructor(directory: string, level: number, listeners: readonly Listeners[]) {
    this.directory = directory;
    this.listeners = listeners;
    this.auth = level >= 4 ? admin : undefined;
    const passwordFile = join(directory, "admin.password");
    writeFileSync(passwordFile, admin.password, { mode: 0o600 });
    this.nodes = listeners.map(
      (own, at) =>
        new VersionedNode({
          ...flagsAt(level, passwordFile),
          "node-id": at + 1,
          "cluster-id": "AAAAAAAAAAAAAAAAAAAAAQ",
          "data-dir": join(directory, `node-${at + 1}`),
          listener: own.client,
          "cluster-listener": own.cluster,
          "controller-quorum-voters": listeners.map(({ cluster }, voter) => `${voter + 1}@${cluster}`).join(),
          ...(level >= 5 && {
            ...Object.fromEntries(gateways.map((name) => [`${name}-listener`, own[name]])),
            "remote-storage-url": this.storeUrl("tiered"),
          }),
        }),
    );
  }

  /** Chooses free ports on a loopback address. No node is started yet. */
  static async plan(directory: string, level: number, host = "127.0.0.1"): Promise<FrozenCluster> {
    const names = ["client", "cluster", ...gateways];
    const addresses = (await freeAddresses(3 * names.length)).map((address) => address.replace("127.0.0.1", host));
    const listeners = [1, 2, 3].map(() => Object.fromEntries(names.map((name) => [name, addresses.pop()!])));
    return new FrozenCluster(directory, level, listeners as Listeners[]);
  }

  get bootstrap(): string {
    return this.listeners.map(({ client }) => client).join();
  }

  /** The URL of an object store inside the archive, which is created if it is missing. */
  storeUrl(name: string): string {
    mkdirSync(join(this.directory, name), { recursive: true });
    return pathToFileURL(join(this.directory, name)).href;
  }

  async start(cli: string): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.start(cli)));
  }

  async kill(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop("SIGKILL")));
  }

  /** Runs the `varve` command of a source tree. The result's `child` is its process. */
  command(tree: string, line: string) {
    const env = {
      ...bareEnvironment(),
      VARVE_BOOTSTRAP: this.bootstrap,
      VARVE_USER: admin.username,
      VARVE_PASSWORD: admin.password,
    };
    return promisify(execFile)(process.execPath, [join(tree, "packages/cli/src/main.ts"), ...line.split(" ")], { env });
  }
}

/** @throws if the release has an archive already, since a later version must never rewrite it. */
export function writeArchive(version: string, directory: string, acknowledged: Acknowledged): void {
  const skipped = ["LOG", "LOG.old"].map((name) => `--exclude=${name}`);
  const tar = execFileSync("tar", ["-c", ...skipped, "-C", directory, "."], { maxBuffer: 2 ** 30 });
  // A window that spans all three nodes stores their replicas once.
  const params = { [constants.ZSTD_c_compressionLevel]: 15, [constants.ZSTD_c_windowLog]: 25 };
  writeFileSync(join(fixtures, `${version}.tar.zst`), zstdCompressSync(tar, { params }), { flag: "wx" });
  writeFileSync(join(fixtures, `${version}.json`), `${JSON.stringify(acknowledged)}\n`);
}

export function extractArchive(version: string, directory: string): Acknowledged {
  const input = zstdDecompressSync(readFileSync(join(fixtures, `${version}.tar.zst`)));
  execFileSync("tar", ["-x", "--no-same-owner", "-f", "-", "-C", directory], { input });
  return JSON.parse(readFileSync(join(fixtures, `${version}.json`), "utf8"));
}
