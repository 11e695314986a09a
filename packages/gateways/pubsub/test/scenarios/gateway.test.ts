// Runs the Pub/Sub scenarios on one set of simulated nodes.

import { describe } from "vitest";
import { deliveryScenarios } from "./delivery.ts";
import { expiryScenarios } from "./expiry.ts";
import { pushScenarios } from "./push.ts";
import { resourceScenarios } from "./resources.ts";
import { Scene } from "./scene.ts";
import { schemaScenarios } from "./schemas.ts";
import { seekScenarios } from "./seek.ts";
import { streamScenarios } from "./streams.ts";

const scene = await Scene.start();

describe("resources", () => resourceScenarios(scene));
describe("delivery", () => deliveryScenarios(scene));
describe("schemas", () => schemaScenarios(scene));
describe("seek", () => seekScenarios(scene));
describe("expiry", () => expiryScenarios(scene));
describe("push", () => pushScenarios(scene));
describe("streaming pull", () => streamScenarios(scene));
