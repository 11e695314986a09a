// Run by Jest with no configuration.

const { runScenario } = require("./scenario.cjs");

jest.setTimeout(120_000);
afterEach(() => jest.useRealTimers());

test("a cluster with a real disk and real ports", () => runScenario({ brokers: 1, disk: "folder", ports: true }));

test("a cluster in memory under fake timers", () => {
  jest.useFakeTimers();
  return runScenario({ brokers: 1 });
});
