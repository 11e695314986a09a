// A migration from three Kafka brokers, in which every node of both clusters is killed.

import { testMigration } from "../system/kafka-clients/migration/scenario.ts";

testMigration({ kafkaNodes: 3, kills: 3 });
