// Async code for hot paths that seldom have to wait. A task yields the promises that it awaits, and
// costs no promise of its own as long as it yields none.

/**
 * Async code as a generator that yields the promises which it awaits. A yield resumes with the promise's value, or
 * throws its error.
 */
export type Task<Result> = Generator<Promise<unknown>, Result, unknown>;

/** Runs a generator-based task. It returns or throws synchronously if the task never waits. */
export function runTask<Result>(task: Task<Result>): Result | Promise<Result> {
  const first = task.next();
  return first.done === true ? first.value : finishTask(task, first.value);
}

/** `yield* awaited(promise)` is a task's `await promise`. */
export function* awaited<Value>(promise: Promise<Value>): Task<Value> {
  return (yield promise) as Value;
}

function finishTask<Result>(task: Task<Result>, first: Promise<unknown>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const resume = (isFulfilled: boolean, value: unknown) => {
      try {
        const step = isFulfilled ? task.next(value) : task.throw(value);
        if (step.done === true) resolve(step.value);
        else step.value.then(fulfilled, rejected);
      } catch (error) {
        reject(error);
      }
    };
    const fulfilled = (value: unknown) => resume(true, value);
    const rejected = (error: unknown) => resume(false, error);
    first.then(fulfilled, rejected);
  });
}
