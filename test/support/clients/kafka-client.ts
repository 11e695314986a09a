// One-shot kafkajs calls, for tests of how a cluster exposes its Kafka listeners.

import kafkajs from "kafkajs";

function kafkaAt(bootstrap: string, retries: number) {
  return new kafkajs.Kafka({
    brokers: bootstrap.split(","),
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { retries, maxRetryTime: 500 },
  });
}

/** The advertised addresses, comma-separated in node order. Does not retry. */
export async function kafkaBrokers(bootstrap: string): Promise<string> {
  const admin = kafkaAt(bootstrap, 0).admin();
  try {
    await admin.connect();
    return (await admin.describeCluster()).brokers.map(({ host, port }) => `${host}:${port}`).join(",");
  } finally {
    await admin.disconnect();
  }
}

export async function kafkaSend(bootstrap: string, topic: string, value: string): Promise<void> {
  const producer = kafkaAt(bootstrap, 30).producer();
  try {
    await producer.connect();
    await producer.send({ topic, messages: [{ value }] });
  } finally {
    await producer.disconnect();
  }
}
