// Loads the tls files, and reloads them when they change. It compares contents, because watches and
// timestamps miss the symlink swaps by which secret stores update a file.

import type { ServerConfig } from "@varve/model";
import type { Logger, Metrics, TlsMaterial } from "@varve/runtime";
import { ConfigError } from "../config/config-error.ts";
import {
  checkNodeCertificate,
  checkPair,
  type PemFile,
  parseCertificates,
  validityProblem,
} from "./certificate-checks.ts";
import { readSettingFile } from "./setting-file.ts";

const fileKeys = [
  "tls.cert.file",
  "tls.key.file",
  "tls.ca.file",
  "tls.client.ca.file",
  "tls.cluster.cert.file",
  "tls.cluster.key.file",
] as const;
type Files = { readonly [Key in (typeof fileKeys)[number]]?: PemFile };

export const tlsPollMs = 1_000;

interface Loaded {
  readonly contents: string;
  readonly clients: TlsMaterial;
  readonly cluster: TlsMaterial;
  /** The earliest expiry in each file of certificates, in Unix seconds. */
  readonly expiries: readonly { readonly labels: { readonly file: string }; readonly value: number }[];
}

export class TlsFiles {
  readonly #config: ServerConfig;
  readonly #logger: Logger;
  #loaded: Loaded;
  /** The contents of the TLS files at the previous poll. */
  #seen: string;
  #problem: string | undefined;

  private constructor(config: ServerConfig, logger: Logger, loaded: Loaded) {
    this.#config = config;
    this.#logger = logger;
    this.#loaded = loaded;
    this.#seen = loaded.contents;
  }

  /**
   * Loads and checks the node's TLS files.
   * @throws {ConfigError}
   */
  static async open(
    config: ServerConfig,
    { logger, metrics }: { readonly logger: Logger; readonly metrics: Metrics },
  ): Promise<TlsFiles> {
    const read = await readFiles(config);
    const files = new TlsFiles(config, logger, load(config, read));
    // Not fatal: the node can still replicate, and it picks up a renewed file.
    const problem = validityProblem(read["tls.cert.file"]!);
    if (problem !== undefined) logger.error(`clients will reject this node: ${problem}`);
    metrics.gauge(
      {
        name: "varve_tls_certificate_expiry_timestamp_seconds",
        help: "When the first certificate of each tls file in use expires.",
        labels: ["file"],
      },
      () => files.#loaded.expiries,
    );
    metrics.gauge(
      { name: "varve_tls_reload_failed", help: "1 while the tls files are unusable and earlier ones stay in use." },
      () => (files.#problem === undefined ? 0 : 1),
    );
    return files;
  }

  get clients(): TlsMaterial {
    return this.#loaded.clients;
  }

  get cluster(): TlsMaterial {
    return this.#loaded.cluster;
  }

  /** Rereads the TLS files, and adopts changes once two polls agree, so that a half-written bundle is never used. */
  async poll(): Promise<void> {
    try {
      const files = await readFiles(this.#config);
      const previous = this.#seen;
      this.#seen = contentsOf(files);
      if (this.#seen !== previous) return;
      if (this.#seen !== this.#loaded.contents) this.#adopt(files);
      this.#problem = undefined;
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      if (error.message !== this.#problem) this.#logger.error(`keeping the previous tls files: ${error.message}`);
      this.#problem = error.message;
    }
  }

  #adopt(files: Files): void {
    const loaded = load(this.#config, files);
    const problem = loaded.clients.cert === this.clients.cert ? undefined : validityProblem(files["tls.cert.file"]!);
    if (problem !== undefined) throw new ConfigError(problem);
    this.#loaded = loaded;
    this.#logger.info("reloaded the tls files");
  }
}

async function readFiles(config: ServerConfig): Promise<Files> {
  const entries = [];
  for (const key of fileKeys) {
    if (config[key] !== "")
      entries.push([key, { label: `${key} ${config[key]}`, text: await readSettingFile(key, config[key]) }] as const);
  }
  return Object.fromEntries(entries);
}

function contentsOf(files: Files): string {
  return fileKeys.map((key) => files[key]?.text).join("\0");
}

/**
 * Parses and checks the contents of the TLS files.
 * @throws {ConfigError}
 */
function load(config: ServerConfig, files: Files): Loaded {
  const cert = files["tls.cert.file"]!;
  const key = files["tls.key.file"]!;
  const { "tls.cluster.cert.file": nodeCert = cert, "tls.cluster.key.file": nodeKey = key, "tls.ca.file": ca } = files;
  checkPair(cert, key);
  if (nodeCert !== cert) checkPair(nodeCert, nodeKey);
  if (config["controller.quorum.voters"].length > 0)
    checkNodeCertificate(nodeCert, ca!, config["node.id"], config["cluster.id"]);
  const expiries = Object.entries(files)
    .filter(([setting]) => !setting.endsWith("key.file"))
    .map(([file, pem]) => ({
      labels: { file },
      value: Math.min(...parseCertificates(pem).map(({ validTo }) => Date.parse(validTo) / 1_000)),
    }));
  return {
    contents: contentsOf(files),
    clients: { cert: cert.text, key: key.text, ca: files["tls.client.ca.file"]?.text },
    cluster: { cert: nodeCert.text, key: nodeKey.text, ca: ca?.text },
    expiries,
  };
}
