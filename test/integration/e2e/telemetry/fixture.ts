// OpenTelemetry's own SDK, registered for one test, and a cluster to use it with.

import { context, propagation, trace } from "@opentelemetry/api";
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  type ReadableSpan,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-node";
import type { ConsumerRecord, Varve } from "@varve/client";
import { type ClusterOptions, startCluster, type TestCluster } from "@varve/testing";
import { onTestFinished } from "vitest";

type Config = ConstructorParameters<typeof NodeTracerProvider>[0];

export const traceId = "4bf92f3577b34da6a3ce929d0e0e4736";
export const parentId = "00f067aa0ba902b7";
export const traceparent = `00-${traceId}-${parentId}-01`;

export function registerOpenTelemetry(config: Config = {}, registration = {}) {
  const exporter = new InMemorySpanExporter();
  new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)], ...config }).register(registration);
  onTestFinished(() => {
    for (const api of [trace, context, propagation]) api.disable();
  });
  const all = () => exporter.getFinishedSpans();
  const parentOf = (span: ReadableSpan) =>
    all().find((other) => other.spanContext().spanId === span.parentSpanContext?.spanId);
  const pathOf = (span: ReadableSpan): string => {
    const parent = parentOf(span);
    return parent === undefined ? span.name : `${pathOf(parent)} > ${span.name}`;
  };
  return {
    all,
    named: (name: string) => all().filter((span) => span.name === name),
    /** Each span without children, with its ancestors: "checkout > send orders". */
    leaves: () =>
      all()
        .filter((span) => !all().some((other) => parentOf(other) === span))
        .map(pathOf)
        .sort(),
    traceIds: () => [...new Set(all().map((span) => span.spanContext().traceId))],
  };
}

/** Runs `body` in a span of the application. */
export function inSpan<T>(name: string, body: () => T): Promise<Awaited<T>> {
  return trace.getTracer("app").startActiveSpan(name, async (span) => {
    try {
      return await body();
    } finally {
      span.end();
    }
  });
}

export const activeTraceId = () => trace.getActiveSpan()?.spanContext().traceId;

interface Scene {
  readonly cluster: TestCluster;
  readonly varve: Varve;
  until(isDone: () => unknown): Promise<void>;
  read(topic: string): Promise<ConsumerRecord[]>;
}

/** Runs `body` on one broker with the topics orders and mail, in virtual time unless `options` say otherwise. */
export async function scenario(body: (scene: Scene) => Promise<unknown>, options: ClusterOptions = {}): Promise<void> {
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", ...options });
  const varve = await cluster.connect({ onWarning() {} });
  const until = async (isDone: () => unknown) => {
    for (const endMs = cluster.now() + 60_000; !(await isDone()); await cluster.pass(20))
      if (cluster.now() > endMs) throw new Error(`never true: ${isDone}`);
  };
  const read = (topic: string) => Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end" }));
  await cluster.run(varve.admin.createTopics(["orders", "mail"].map((name) => ({ name, partitions: 1 }))));
  await cluster.run(body({ cluster, varve, until, read }));
}
