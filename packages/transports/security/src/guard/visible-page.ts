// Hides the items of a paged listing that the caller may not describe.

type Page<Field extends string, Item> = Readonly<Record<Field, readonly Item[]>> & { readonly more: boolean };

/**
 * Returns a page of the items that the caller may see. It reads on until it has found one, because a client
 * continues after the last id of a page.
 * @param field the member of a page that holds its items.
 */
export async function visiblePage<Field extends string, Item>(
  field: Field,
  idOf: (item: Item) => string,
  isVisible: (item: Item) => boolean,
  after: string,
  read: (after: string) => Promise<Page<Field, Item>>,
): Promise<Page<Field, Item>> {
  for (let from = after; ;) {
    const page = await read(from);
    const visible = page[field].filter(isVisible);
    if (visible.length > 0 || !page.more) return { ...page, [field]: visible };
    from = idOf(page[field].at(-1)!);
  }
}
