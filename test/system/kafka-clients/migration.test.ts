// A short migration from one Kafka broker. test/frameworks has a longer one from three.

import { testMigration } from "./migration/scenario.ts";

testMigration({ kafkaNodes: 1, kills: 1 });
