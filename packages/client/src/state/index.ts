// `@varve/client/state`: keyed state, windows and joins for pipelines. See docs/state.md.

export { StateError, type StateErrorReason } from "../base/errors/state-errors.ts";
export { type AggregateOptions, aggregate, type WindowOptions } from "./operators/aggregate.ts";
export type { Aggregate, WindowAggregate, WindowBounds } from "./operators/aggregator.ts";
export type { StateList, StateMap, StateSet } from "./operators/collections.ts";
export { type JoinKind, type JoinStreamsOptions, joinStreams } from "./operators/join-streams.ts";
export { type JoinTableOptions, joinTable } from "./operators/join-table.ts";
export { type KeyedStateOptions, keyedState, type StateTimer } from "./operators/keyed-state.ts";
export type { EventTimeOptions, StatefulOptions, StoreOptions, WindowedPipeline } from "./operators/options.ts";
export { type OrderedPipelineOptions, orderedPipeline } from "./operators/ordered-pipeline.ts";
export type { KeyedState, PipelineState } from "./operators/state-view.ts";
export { type RebuildOptions, rebuildState } from "./rebuild.ts";
export { type StateTableOptions, stateTable } from "./tables/state-table.ts";
