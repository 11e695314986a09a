// An application that registers OpenTelemetry, and prints each span with its parent.

const { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } = require("@opentelemetry/sdk-trace-node");
const { connect } = require("@varve/client");

async function main(bootstrap, topic) {
  const exporter = new InMemorySpanExporter();
  new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
  const varve = await connect(bootstrap);
  await varve.admin.createTopic({ name: topic, partitions: 1 });
  await varve.send(topic, { value: "x" });
  const worker = varve.work(topic, { group: topic }, () => worker.close());
  await worker;
  await varve.close();
  const spans = exporter.getFinishedSpans();
  for (const { name, parentSpanContext } of spans) {
    const parent = spans.find((span) => span.spanContext().spanId === parentSpanContext?.spanId);
    console.log(`${parent?.name ?? "root"} > ${name}`);
  }
}

void main(process.argv[2], process.argv[3]);
