// Looks up what a change to a topic would do to a table, or to the state of a pipeline.

import type { ConfigEntry, Outcome, TopicDescription } from "@varve/api";
import {
  ClusterError,
  inputGrowthWarning,
  internalTopicNames,
  isSourceNote,
  type PipelineTopic,
  parsePipelineTopic,
  pipelineDeletionWarning,
  topicGrowthWarning,
} from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { fetchOffsets, listGroups } from "../group-admin/queries.ts";

const lookupMsMax = 2_000;

/** The admin calls needed to find out whether a change to a topic deserves a warning. */
interface TopicReader {
  describeTopics(names: readonly string[], options: CallOptions): Promise<readonly Outcome<TopicDescription>[]>;
  describeConfigs(name: string, options: CallOptions): Promise<readonly ConfigEntry[]>;
}

export class TopicWarnings {
  readonly #context: ClientContext;
  readonly #topics: TopicReader;

  constructor(context: ClientContext, topics: TopicReader) {
    this.#context = context;
    this.#topics = topics;
  }

  /**
   * Lists the reasons for which a topic cannot grow without harm.
   * @throws {ClusterError} if the pipelines cannot be listed, unless the growth `isForced`.
   */
  async ofGrowth(name: string, signal: AbortSignal | undefined, isForced = false): Promise<string[]> {
    // The broker rejects the change.
    if (internalTopicNames.includes(name)) return [];
    const context = this.#context;
    const [owners, { recordLimits }, groups] = await Promise.all([
      this.#ownersOf([name], signal),
      context.metadata.resolveFresh(name, signal),
      isForced ? this.#lookUp(signal, (within) => listGroups(context, within)) : listGroups(context, signal),
    ]);
    const isCompacted =
      recordLimits?.needsKey ??
      (await this.#lookUp(signal, (within) => this.#topics.describeConfigs(name, { signal: within }))).some(
        ({ key, value }) => key === "cleanup.policy" && value.includes("compact"),
      );
    const warnings = [topicGrowthWarning(name, owners.get(name), isCompacted) ?? []].flat();
    for (const { groupId } of groups.filter(({ pipeline }) => pipeline?.inputs.includes(name))) {
      const offsets = await fetchOffsets(context, groupId, signal);
      if (!offsets.some(({ topic, metadata }) => topic === name && isSourceNote(metadata)))
        warnings.push(inputGrowthWarning(name, groupId));
    }
    return warnings;
  }

  async ofDeletion(names: readonly string[], signal: AbortSignal | undefined): Promise<string[]> {
    return Array.from(await this.#ownersOf(names, signal), ([name, owner]) => pipelineDeletionWarning(name, owner));
  }

  async #ownersOf(names: readonly string[], outer: AbortSignal | undefined): Promise<Map<string, PipelineTopic>> {
    const owners = new Map<string, PipelineTopic>();
    // The change itself reports a name that is no string.
    const candidates = names.filter((name) => typeof name === "string" && parsePipelineTopic(name) !== undefined);
    if (candidates.length === 0) return owners;
    for (const outcome of await this.#lookUp(outer, (signal) => this.#topics.describeTopics(candidates, { signal })))
      if (outcome.kind === "ok" && outcome.value.pipeline) owners.set(outcome.value.name, outcome.value.pipeline);
    return owners;
  }

  /**
   * Runs a lookup that only serves to warn about a topic change. If it is slow or denied, it returns no items,
   * since a warning must not fail the change.
   */
  async #lookUp<Item>(
    outer: AbortSignal | undefined,
    read: (signal: AbortSignal) => Promise<readonly Item[]>,
  ): Promise<readonly Item[]> {
    try {
      return await withDeadline(this.#context.ports.clock, lookupMsMax, "checking a topic's uses", outer, read);
    } catch (error) {
      if (outer?.aborted || !(error instanceof ClusterError)) throw error;
      return [];
    }
  }
}
