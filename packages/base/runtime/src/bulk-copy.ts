// Keeps several requests of a bulk copy in flight, in bounded memory. Their bytes travel in slabs
// (slab-pool.ts).

export interface InOrderOptions<Result> {
  /** The most tasks that have started, and whose results the caller has not finished with. */
  readonly tasksMax: number;
  /** Receives each result that is not yielded because the iteration ended early, to release it. */
  readonly discard?: (result: Result) => void;
}

/**
 * Starts a task for each item, ahead of the caller, and yields the results in the items' order. This
 * reads ahead if the tasks are reads, and pipelines them if they are writes.
 *
 * No task outlives the iteration. If `items` throws, the results of the started tasks come first.
 * @throws the error of the first task in that order that fails, or else that of `items`.
 */
export async function* mapInOrder<Item, Result>(
  items: Iterable<Item> | AsyncIterable<Item>,
  start: (item: Item) => Promise<Result>,
  { tasksMax, discard = ignore }: InOrderOptions<Result>,
): AsyncGenerator<Result> {
  const tasks: Promise<Result>[] = [];
  const itemErrors: unknown[] = [];
  async function* untilError(): AsyncGenerator<Item> {
    try {
      yield* items;
    } catch (error) {
      itemErrors.push(error);
    }
  }
  try {
    for await (const item of untilError()) {
      const task = start(item);
      // The task may fail before its turn to be awaited.
      task.catch(ignore);
      if (tasks.push(task) >= tasksMax) yield await tasks.shift()!;
    }
    while (tasks.length > 0) yield await tasks.shift()!;
    if (itemErrors.length > 0) throw itemErrors[0];
  } finally {
    for (const task of tasks) await task.then(discard, ignore);
  }
}

export interface ConcurrencyLimits<Item> {
  readonly tasksMax: number;
  /** Bounds the bytes that the running tasks hold together. A task that needs more runs alone. */
  readonly memory?: { readonly bytesMax: number; bytesOf(item: Item): number };
}

/**
 * Runs a task for each item, as many at once as the limits allow. Starts no more after a failure.
 * @throws the first error, once the running tasks have ended.
 */
export async function forEachConcurrently<Item>(
  items: Iterable<Item>,
  run: (item: Item) => Promise<void>,
  { tasksMax, memory }: ConcurrencyLimits<Item>,
): Promise<void> {
  const errors: unknown[] = [];
  let runningCount = 0;
  let freeBytes = memory?.bytesMax ?? 0;
  let wake = ignore;
  const taskEnded = () =>
    new Promise<void>((resolve) => {
      wake = resolve;
    });
  const start = async (item: Item, bytes: number) => {
    runningCount += 1;
    freeBytes -= bytes;
    try {
      await run(item);
    } catch (error) {
      errors.push(error);
    }
    runningCount -= 1;
    freeBytes += bytes;
    wake();
  };
  for (const item of items) {
    const bytes = memory?.bytesOf(item) ?? 0;
    while (runningCount >= tasksMax || (runningCount > 0 && bytes > freeBytes)) await taskEnded();
    if (errors.length > 0) break;
    void start(item, bytes);
  }
  while (runningCount > 0) await taskEnded();
  if (errors.length > 0) throw errors[0];
}

function ignore(): void {}
