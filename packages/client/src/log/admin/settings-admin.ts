// Reads and changes the settings of the cluster, of a broker or of a group, without a restart.

import type { SettingDescription } from "@varve/api";
import { ClusterError, type NodeId, type SettingResource } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import { unknownOptionNames } from "../../base/options/option-names.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { configMap } from "../topic-setup/topic-spec.ts";
import type { ChangeOptions, ConfigChanges } from "./admin-options.ts";

/**
 * Selects the settings of one broker or one group. Without either field, selects those of the
 * cluster.
 */
export interface SettingsScope {
  readonly broker?: NodeId | undefined;
  /** A consumer group's id. */
  readonly group?: string | undefined;
}

const optionNames: readonly string[] = ["broker", "group", "validateOnly", "signal"];

/**
 * Reads and changes cluster, broker and group settings at run time. Available as
 * `varve.admin.settings`.
 */
export class SettingsAdmin {
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /** Returns every setting that can change at run time, with the source of its value. */
  async describe(options: SettingsScope & CallOptions = {}): Promise<readonly SettingDescription[]> {
    const resource = resourceOf(options);
    return this.#context.brokers.lookUp(
      `describing the settings of ${labelOf(resource)}`,
      ({ admin }, signal) => admin.describeSettings(resource, signal),
      options.signal,
    );
  }

  /**
   * Sets or resets the given settings, all or none, and leaves the others unchanged. A topic default
   * such as `log.retention.ms` applies at once to every topic without an override.
   */
  async alter(changes: ConfigChanges, options: SettingsScope & ChangeOptions = {}): Promise<void> {
    const { unknownOptions, brokers } = this.#context;
    unknownOptions.check("alterConfigs", changes);
    const { validateOnly = false, signal } = options;
    const resource = resourceOf(options);
    const change = { resource, set: configMap(changes.set), unset: changes.unset ?? [], validateOnly };
    const what = `changing the settings of ${labelOf(resource)}`;
    return brokers.change(what, ({ admin }, within) => admin.alterSettings(change, within), signal);
  }
}

function resourceOf(options: SettingsScope): SettingResource {
  const { broker, group } = options;
  // Ignoring a misnamed option would address the whole cluster instead of one broker.
  const [unknown] = unknownOptionNames(options, optionNames);
  if (unknown !== undefined)
    throw new ClusterError("INVALID_REQUEST", `${unknown} is not an option; the options are ${optionNames.join(", ")}`);
  if (broker !== undefined && group !== undefined)
    throw new ClusterError("INVALID_REQUEST", "give a broker or a group, not both");
  if (broker !== undefined) return { type: "broker", name: String(broker) };
  return group === undefined ? { type: "cluster", name: "" } : { type: "group", name: group };
}

function labelOf({ type, name }: SettingResource): string {
  return type === "cluster" ? "the cluster" : `${type} ${name}`;
}
