// Finds the product's live maps and sets, by the line that created them. Private fields hide them from any other walk.

import { readFileSync } from "node:fs";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

type Collection = Map<unknown, unknown> | Set<unknown>;

interface Tracked {
  readonly reference: WeakRef<Collection>;
  readonly place: string;
}

const containers = /\/base\/(model|runtime)\/|-map\.ts$/;

/** Watches the constructors of `Map` and `Set` until it is disposed. */
export class CollectionTracker {
  readonly #originals = { Map, Set };
  #tracked: Tracked[] = [];
  /** By file and position. */
  readonly #places = new Map<string, string | undefined>();

  constructor() {
    const construct = (target, args, newTarget) => {
      const isSubclass = newTarget.prototype !== target.prototype;
      const collection = isSubclass ? Reflect.construct(target, args, newTarget) : new target(...args);
      const place = this.#placeOf(callerOf(construct));
      if (place !== undefined) this.#tracked.push({ reference: new WeakRef(collection), place });
      return collection;
    };
    Object.assign(globalThis, { Map: new Proxy(Map, { construct }), Set: new Proxy(Set, { construct }) });
  }

  /** Collects the garbage, and returns the remaining collections with their places in the source. */
  async survivors(): Promise<(readonly [place: string, collection: Collection])[]> {
    // A weak reference holds its target until the end of the turn in which it was made.
    await new Promise((resolve) => setImmediate(resolve));
    setFlagsFromString("--expose-gc");
    runInNewContext("gc")();
    this.#tracked = this.#tracked.filter(({ reference }) => reference.deref() !== undefined);
    return this.#tracked.map(({ reference, place }) => [place, reference.deref()!]);
  }

  [Symbol.dispose](): void {
    Object.assign(globalThis, this.#originals);
  }

  #placeOf(frame: NodeJS.CallSite): string | undefined {
    const key = `${frame.getFileName()}:${frame.getPosition()}`;
    if (!this.#places.has(key)) this.#places.set(key, describePlace(frame));
    return this.#places.get(key);
  }
}

/** A generic container is attributed to its user. Frames are costly, so one is captured first. */
function callerOf(callee: (...args: never[]) => unknown): NodeJS.CallSite {
  const isUser = (frame: NodeJS.CallSite) => !containers.test(frame.getFileName() ?? "");
  const first = framesAbove(callee, 1)[0]!;
  return isUser(first) ? first : (framesAbove(callee, 4).find(isUser) ?? first);
}

function framesAbove(callee: (...args: never[]) => unknown, count: number): readonly NodeJS.CallSite[] {
  const { prepareStackTrace, stackTraceLimit } = Error;
  Error.prepareStackTrace = (_, frames) => frames;
  Error.stackTraceLimit = count;
  const captured: { stack?: NodeJS.CallSite[] } = {};
  Error.captureStackTrace(captured, callee);
  const frames = captured.stack!;
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return frames;
}

/** Names the variable, which outlasts a line number: "#topics in client/src/producer.ts". Undefined outside the product. */
function describePlace(frame: NodeJS.CallSite): string | undefined {
  const file = /\/packages\/(?!base\/sim\/)(\S+\/src\/.+)$/.exec(frame.getFileName() ?? "")?.[1];
  if (file === undefined) return undefined;
  const lineNumber = frame.getLineNumber()!;
  const line = readFileSync(new URL(`../../../packages/${file}`, import.meta.url), "utf8").split("\n")[lineNumber - 1]!;
  return `${/(#?\w+)(?::| (?:\?\?)?=) /.exec(line)?.[1] ?? `line ${lineNumber}`} in ${file}`;
}
