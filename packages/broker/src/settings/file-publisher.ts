// Keeps the metadata's copy of this broker's settings file current, and reports the topic defaults
// of that file that are not in force.

import { type MetadataImage, settingsOf } from "@varve/metadata";
import {
  failureOf,
  fileSettings,
  isTopicDefaultKey,
  lossOfChange,
  type NodeId,
  printValue,
  readableSetting,
  type ServerConfig,
  topicDefaultKeys,
  topicKeyOfDefault,
} from "@varve/model";
import { type Clock, type Logger, sleep, untilAborted } from "@varve/runtime";
import type { ControllerLink } from "../controller-link/controller-link.ts";
import type { LocalFinding } from "../health-sources.ts";

const retryIntervalMs = 1_000;
/** The most other brokers that a finding about differing settings files names. */
const namedBrokersMax = 10;

export interface FilePublisherOptions {
  readonly nodeId: NodeId;
  readonly incarnation: string;
  readonly file: ServerConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly link: Pick<ControllerLink, "publishSettings">;
  readonly closeSignal: AbortSignal;
}

export class FilePublisher {
  readonly #options: FilePublisherOptions;
  readonly #texts: ReadonlyMap<string, string>;
  /** The broker epoch for which the settings file was last sent or found current. */
  #handledEpoch = 0;
  /** The first attempt to send the settings file in this broker epoch, if the file changes a topic default. */
  #firstAttempt: Promise<unknown> | undefined;

  constructor(options: FilePublisherOptions) {
    this.#options = options;
    this.#texts = fileSettings(options.file);
  }

  /** Sends the settings file to the controller, once per registration. Call with each committed image. */
  follow(image: MetadataImage): void {
    const { nodeId, incarnation } = this.#options;
    const broker = image.brokers.get(nodeId);
    if (broker?.incarnation !== incarnation || broker.epoch <= this.#handledEpoch) return;
    if (this.#handledEpoch === 0) this.#logOverrides(image);
    this.#handledEpoch = broker.epoch;
    const stored = settingsOf(image, "broker-file", nodeId);
    const changed = [...stored.keys(), ...this.#texts.keys()].filter((key) => stored.get(key) !== this.#texts.get(key));
    if (changed.length === 0) return;
    const attempt = this.#publish(broker.epoch);
    if (changed.some(isTopicDefaultKey)) this.#firstAttempt = attempt;
    void this.#retry(broker.epoch, attempt);
  }

  /**
   * Resolves after the first attempt to send the topic defaults in this broker's settings file to the controller,
   * so that clients find them applied.
   * @throws the signal's reason.
   */
  async whenOffered(signal: AbortSignal): Promise<void> {
    if (this.#firstAttempt !== undefined) await untilAborted(this.#firstAttempt, signal);
  }

  /**
   * A warning for each topic default in this broker's file that is not in force. A value set for the
   * cluster is meant to override the file, so it gets one only if the file gives a safer value.
   */
  *findings(image: MetadataImage): Iterable<LocalFinding> {
    const { nodeId, file } = this.#options;
    for (const key of topicDefaultKeys) {
      const [own, inForce] = [printValue(file[key]), printValue(image.topicDefaults[topicKeyOfDefault[key]])];
      if (own === inForce) continue;
      const isOverridden = settingsOf(image, "cluster").has(key);
      if (isOverridden && !(this.#texts.has(key) && lossOfChange(key, own, inForce))) continue;
      yield {
        kind: "setting-not-in-force",
        severity: "warning",
        what: `the settings of broker ${nodeId} give ${key}=${readableSetting(key, own)}, but topics inherit ${readableSetting(key, inForce)}`,
        next: isOverridden
          ? `a value set for the cluster overrides the files: run \`varve cluster config --unset ${key}\`, or change the files`
          : this.#remedy(image, key),
        resources: [],
      };
    }
  }

  #logOverrides(image: MetadataImage): void {
    const { nodeId, logger } = this.#options;
    for (const [key, own] of this.#texts) {
      const forBroker = settingsOf(image, "broker", nodeId).get(key);
      const inForce = forBroker ?? settingsOf(image, "cluster").get(key);
      if (inForce === undefined || inForce === own) continue;
      logger.warn("a value set at run time overrides this broker's settings", {
        key,
        file: readableSetting(key, own),
        inForce: readableSetting(key, inForce),
        setFor: forBroker === undefined ? "cluster" : "broker",
      });
    }
  }

  #remedy(image: MetadataImage, key: string): string {
    const others = [...image.brokers.keys()].filter(
      (id) => settingsOf(image, "broker-file", id).get(key) !== this.#texts.get(key),
    );
    const named = others.slice(0, namedBrokersMax).join(", ") + (others.length > namedBrokersMax ? ", …" : "");
    return `start all brokers with the same value (it differs on ${named}), or run \`varve cluster config --set ${key}=VALUE\``;
  }

  async #retry(epoch: number, first: Promise<boolean>): Promise<void> {
    const { clock, closeSignal } = this.#options;
    for (let isDone = await first; !isDone; isDone = await this.#publish(epoch)) {
      await sleep(clock, retryIntervalMs, closeSignal).catch(() => {});
      if (closeSignal.aborted || epoch !== this.#handledEpoch) return;
    }
  }

  /**
   * Sends the settings file to the controller once.
   * @returns false if another attempt can help.
   */
  async #publish(epoch: number): Promise<boolean> {
    const { nodeId, link, logger, closeSignal } = this.#options;
    try {
      await link.publishSettings(nodeId, epoch, this.#texts, closeSignal);
      return true;
    } catch (error) {
      if (closeSignal.aborted) return true;
      const { code, message } = failureOf(error);
      // The next registration publishes again.
      if (code === "STALE_BROKER_EPOCH") return true;
      logger.warn("could not publish this broker's settings", { code, reason: message });
      return code === "INVALID_CONFIG";
    }
  }
}
