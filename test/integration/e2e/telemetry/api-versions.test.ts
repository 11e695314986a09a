// The SDK reads OpenTelemetry's registry without loading the API (decision 0039). The other tests use the
// API's newest version, and this one the oldest that the peer dependency allows.

import { AsyncLocalStorage } from "node:async_hooks";
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { type Context, type ContextManager, context, ROOT_CONTEXT, trace } from "opentelemetry-api-1.0";
import { expect, onTestFinished, test } from "vitest";
import { scenario } from "./fixture.ts";

function contextManager(): ContextManager {
  const storage = new AsyncLocalStorage<Context>();
  const manager: ContextManager = {
    active: () => storage.getStore() ?? ROOT_CONTEXT,
    with: (active, call, self, ...args) => storage.run(active, () => call.apply(self!, args)),
    bind: (_, target) => target,
    enable: () => manager,
    disable: () => manager,
  };
  return manager;
}

test("the SDK uses the provider and the contexts of version 1.0 of the API", () =>
  scenario(async ({ varve }) => {
    const exporter = new InMemorySpanExporter();
    trace.setGlobalTracerProvider(new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }));
    context.setGlobalContextManager(contextManager());
    onTestFinished(() => {
      for (const api of [trace, context]) api.disable();
    });
    const checkout = trace.getTracer("app").startSpan("checkout");
    await context.with(trace.setSpan(ROOT_CONTEXT, checkout), () => varve.send("mail", { value: "welcome" }));
    let active: unknown;
    await varve.run("mail", { group: "g", from: "earliest", until: "end" }, () => {
      active = trace.getSpan(context.active());
    });
    const [sent, processed] = exporter.getFinishedSpans();
    expect(sent).toMatchObject({ name: "send mail", parentSpanContext: checkout.spanContext() });
    expect(processed?.name).toBe("process mail");
    expect(active).toBe(processed);
  }));
