// Lists a store for tests.

import type { ListedObject, ObjectStore } from "../../src/object-store.ts";

/** Every object below `prefix`, across pages. */
export async function* listObjects(store: ObjectStore, prefix: string): AsyncGenerator<ListedObject> {
  let next: string | undefined;
  do {
    const page = await store.list(prefix, next);
    yield* page.objects;
    next = page.next;
  } while (next !== undefined);
}
