// Tasks: generators that await promises.

import { expect, test } from "vitest";
import { awaited, runTask } from "../src/task.ts";

function* sum(...terms) {
  let total = 0;
  for (const term of terms) total += term instanceof Promise ? yield* awaited(term) : term();
  return total;
}

const fail = () => {
  throw new Error("no");
};

test("a task that never waits returns or throws at once", () => {
  expect(runTask(sum(() => 1))).toBe(1);
  expect(() => runTask(sum(fail))).toThrow("no");
});

test("a task that waits settles a promise", async () => {
  expect(await runTask(sum(Promise.resolve(1), () => 2, Promise.resolve(3)))).toBe(6);
  await expect(runTask(sum(Promise.resolve(1), fail))).rejects.toThrow("no");
});

test("a rejection is thrown where the task waits", async () => {
  function* recover() {
    try {
      yield Promise.reject(new Error("no"));
    } catch (error) {
      return error.message;
    }
  }
  expect(await runTask(recover())).toBe("no");
});
