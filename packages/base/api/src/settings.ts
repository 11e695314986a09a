// The settings of the cluster, of brokers and of groups, which change without a restart.

import type { NodeId, SettingResource } from "@varve/model";

/**
 * Where a setting's value comes from, in order of precedence. "file" is a node's settings file,
 * flags and environment.
 */
export type SettingSource = SettingResource["type"] | "file" | "default";

export interface SettingLayer {
  readonly source: SettingSource;
  readonly value: string;
}

export interface BrokerSetting extends SettingLayer {
  readonly brokerId: NodeId;
}

/**
 * A setting that can change at run time. `value` and `source` are those in effect, from the first
 * of `layers`.
 */
export interface SettingDescription extends SettingLayer {
  readonly key: string;
  /**
   * The setting's value from each source that has one, highest precedence first. The last is the
   * built-in default.
   */
  readonly layers: readonly SettingLayer[];
  /** For the cluster: the brokers that are set to another value, or whose files disagree with `layers`. */
  readonly differing: readonly BrokerSetting[];
  /** Whether the setting can be set for a single broker. */
  readonly isPerBroker: boolean;
  /** A description of the setting. */
  readonly about: string;
}

export interface SettingsChange {
  readonly resource: SettingResource;
  readonly set: ReadonlyMap<string, string>;
  readonly unset: readonly string[];
  readonly validateOnly: boolean;
}

export interface SettingsChanges {
  /**
   * Changes the settings of the cluster, a broker or a group. Applies all changes or none, and leaves other keys
   * unchanged.
   * @throws {ClusterError} INVALID_CONFIG with every problem; INVALID_REQUEST for a bad resource;
   * BROKER_ID_NOT_REGISTERED; POLICY_VIOLATION at the limit of groups with settings.
   */
  alterSettings(change: SettingsChange, signal: AbortSignal): Promise<void>;
}

export interface SettingsApi extends SettingsChanges {
  /**
   * Every setting of the resource that can change at run time. Any broker serves it.
   * @throws {ClusterError} INVALID_REQUEST for a bad resource; BROKER_ID_NOT_REGISTERED.
   */
  describeSettings(resource: SettingResource, signal: AbortSignal): Promise<readonly SettingDescription[]>;
}
