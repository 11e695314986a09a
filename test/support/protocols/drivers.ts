// The protocols that must pass the contract suite. A new gateway adds its driver here.

import { amqp10 } from "../../../packages/gateways/amqp/test/v10/driver.ts";
import { amqp091 } from "../../../packages/gateways/amqp/test/v091/driver.ts";
import { mqtt5, mqtt311 } from "../../../packages/gateways/mqtt/test/driver.ts";
import { nats } from "../../../packages/gateways/nats/test/driver.ts";
import { pubsub } from "../../../packages/gateways/pubsub/test/driver.ts";
import { pulsar } from "../../../packages/gateways/pulsar/test/driver.ts";
import { redis } from "../../../packages/gateways/redis/test/driver.ts";
import { sqs } from "../../../packages/gateways/sqs/test/driver.ts";
import { stomp } from "../../../packages/gateways/stomp/test/driver.ts";
import { zeromq } from "../../../packages/gateways/zeromq/test/driver.ts";
import type { QueueDriver } from "./queue-driver.ts";
import type { Driver } from "./raw-client.ts";

export const drivers: readonly Driver[] = [redis, nats, mqtt5, mqtt311, zeromq, amqp091, amqp10, stomp];

/** Those with named queues in place of subjects. */
export const queueDrivers: readonly QueueDriver[] = [sqs, pubsub, pulsar];
